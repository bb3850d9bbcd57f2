"""The Django project of the README's view. The `PG*` variables select the database."""

from django.conf import settings
from django.core.wsgi import get_wsgi_application
from django.urls import path
from views import invoices

settings.configure(
    ALLOWED_HOSTS=["*"],
    DATABASES={"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}},
    ROOT_URLCONF=__name__,
)
urlpatterns = [path("invoices/<customer>", invoices)]
application = get_wsgi_application()
