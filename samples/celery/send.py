# Usage: python send.py ADDRESS...
import sys

from tasks import send_email

for address in sys.argv[1:]:
    send_email.apply_async([address], DelaySeconds=3)
