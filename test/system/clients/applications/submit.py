"""Sends the README's Celery task to each queue in the arguments, and fails unless all tasks succeed."""

import sys

from tasks import invoices

for result in [invoices.apply_async([queue], queue=queue) for queue in sys.argv[1:]]:
    result.get(timeout=180)
