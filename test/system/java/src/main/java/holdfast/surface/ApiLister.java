package holdfast.surface;

import java.io.IOException;
import java.lang.module.ModuleFinder;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.lang.reflect.Type;
import java.nio.file.Path;
import java.util.Collections;
import java.util.jar.JarFile;
import java.util.stream.Stream;

/**
 * Prints the public API of a jar that is on the class path, one fact per line. Generic signatures and their bounds
 * also determine the binary names. An inherited method is listed for each subtype, so moving a method to a superclass
 * removes no line.
 */
public final class ApiLister {
    /** Only the properties of this class are API, and the configuration metadata lists those. */
    private static final String PROPERTIES = "holdfast.spring.HoldfastProperties";

    private ApiLister() {}

    public static void main(String[] args) throws IOException, ClassNotFoundException {
        for (var module : ModuleFinder.of(Path.of(args[0])).findAll()) {
            print("module", module.descriptor().name());
            module.descriptor().exports().forEach(exported -> print("module", "exports " + exported));
        }
        try (var jar = new JarFile(args[0])) {
            for (var entry : Collections.list(jar.entries())) {
                String name = entry.getName().replace('/', '.');
                if (name.matches("holdfast\\.(?!internal\\.)[\\w.$]+\\.class") && !name.startsWith(PROPERTIES)) {
                    list(Class.forName(name.replaceFirst("\\.class$", ""), false, ApiLister.class.getClassLoader()));
                }
            }
        }
    }

    private static void list(Class<?> type) {
        if (!isVisible(type.getModifiers())) {
            return;
        }
        String name = type.getName();
        print(name, type.toGenericString() + (type.isSealed() ? " (sealed)" : ""));
        Stream.of(type.getDeclaredConstructors())
                .filter(constructor -> isVisible(constructor.getModifiers()))
                .forEach(constructor -> print(name, constructor.toGenericString()));
        Stream.of(type.getMethods())
                .filter(method -> isOwn(method.getDeclaringClass()))
                .forEach(method -> print(name, describe(method)));
        for (Class<?> each = type; each != null && isOwn(each); each = each.getSuperclass()) {
            Stream.concat(Stream.ofNullable(each.getGenericSuperclass()), Stream.of(each.getGenericInterfaces()))
                    .map(Type::getTypeName)
                    .forEach(parent -> print(name, "is a " + parent));
            Stream.of(each.getDeclaredMethods())
                    .filter(method -> Modifier.isProtected(method.getModifiers()))
                    .forEach(method -> print(name, describe(method)));
            Stream.of(each.getDeclaredFields())
                    .filter(field -> isVisible(field.getModifiers()))
                    .forEach(field -> print(
                            name,
                            field.toGenericString()
                                    .replace(field.getDeclaringClass().getName() + ".", "")));
        }
    }

    private static String describe(Method method) {
        return method.toGenericString().replace(method.getDeclaringClass().getName() + ".", "");
    }

    private static boolean isOwn(Class<?> type) {
        return type.getName().startsWith("holdfast.");
    }

    private static boolean isVisible(int modifiers) {
        return Modifier.isPublic(modifiers) || Modifier.isProtected(modifiers);
    }

    private static void print(String subject, String fact) {
        System.out.println(subject + ": " + fact.replaceAll("java\\.lang\\.(?=[A-Z])|public ", ""));
    }
}
