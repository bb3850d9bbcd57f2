package holdfast.internal;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import com.google.gson.JsonPrimitive;
import java.net.URLEncoder;
import java.util.List;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/** A JSON object. Reading never fails: a field that is absent or has another type reads as empty or 0. */
final class Json {
    private final JsonObject fields;

    Json() {
        this(new JsonObject());
    }

    private Json(JsonObject fields) {
        this.fields = fields;
    }

    /** Returns an empty object if the text is anything but a JSON object, such as the error page of a proxy. */
    static Json parse(String text) {
        try {
            return JsonParser.parseString(text) instanceof JsonObject object ? new Json(object) : new Json();
        } catch (JsonParseException e) {
            return new Json();
        }
    }

    /** Returns an empty list if the text is anything but a JSON array. */
    static List<Json> parseArray(String text) {
        try {
            return objectsOf(JsonParser.parseString(text));
        } catch (JsonParseException e) {
            return List.of();
        }
    }

    static String quote(String text) {
        return new JsonPrimitive(text).toString();
    }

    Json with(String name, String value) {
        fields.addProperty(name, value);
        return this;
    }

    Json with(String name, long value) {
        fields.addProperty(name, value);
        return this;
    }

    Json with(String name, boolean value) {
        fields.addProperty(name, value);
        return this;
    }

    Json with(String name, List<Json> values) {
        var array = new JsonArray();
        values.forEach(value -> array.add(value.fields));
        fields.add(name, array);
        return this;
    }

    boolean has(String name) {
        return fields.has(name) && !fields.get(name).isJsonNull();
    }

    String string(String name) {
        return fields.get(name) instanceof JsonPrimitive value ? value.getAsString() : "";
    }

    long number(String name) {
        try {
            return fields.get(name) instanceof JsonPrimitive value ? value.getAsLong() : 0;
        } catch (NumberFormatException e) {
            return 0;
        }
    }

    boolean isTrue(String name) {
        return fields.get(name) instanceof JsonPrimitive value && value.getAsBoolean();
    }

    Json object(String name) {
        return fields.get(name) instanceof JsonObject object ? new Json(object) : new Json();
    }

    List<Json> objects(String name) {
        return objectsOf(fields.get(name));
    }

    private static List<Json> objectsOf(@Nullable JsonElement element) {
        if (!(element instanceof JsonArray array)) {
            return List.of();
        }
        return array.asList().stream()
                .map(item -> item instanceof JsonObject object ? new Json(object) : new Json())
                .toList();
    }

    /** Returns the fields as the query of a URL, or an empty string if there are none. */
    String toQuery() {
        var query = new StringJoiner("&", "?", "").setEmptyValue("");
        fields.keySet().forEach(name -> query.add(name + "=" + URLEncoder.encode(string(name), UTF_8)));
        return query.toString().replace("+", "%20");
    }

    @Override
    public String toString() {
        return fields.toString();
    }
}
