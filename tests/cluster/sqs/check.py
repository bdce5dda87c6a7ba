"""The load and the assertions of .ci/sqs, which starts the workers and kills a broker.

It runs in the directory that has the workers' logs. It creates the file 'ready' when all clients have processed jobs,
and sends jobs until shortly after the file 'killed' exists. A call that fails despite the SDK's default retries fails
the check.
"""

import itertools
import os
import re
import threading
import time
import traceback
from pathlib import Path

import boto3
from tasks import send_email

NAME = os.environ["NAME"]
JOBS_AFTER_KILL = 10
SEND_INTERVAL_SECONDS = 0.3
sqs = boto3.client("sqs")


def start(function):
    thread = threading.Thread(target=function, daemon=True)
    thread.start()
    return thread


def exit_on_failure(failure):
    traceback.print_exception(failure.exc_value)
    os._exit(1)


def wait_until(condition, describe):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"timed out after 2 minutes: {describe()}"
        time.sleep(0.1)


class Load:
    """A stream of jobs. 'send' sends one, and 'processed' returns the jobs that a worker has processed so far."""

    def __init__(self, name, send, processed):
        self.name = name
        self.processed = processed
        self.sent = []
        self.sender = start(lambda: self.send_all(send))

    def send_all(self, send):
        remaining = JOBS_AFTER_KILL
        for number in itertools.count():
            job = f"{NAME}-job-{number}"
            send(job)
            self.sent.append(job)
            remaining -= Path("killed").exists()
            if remaining == 0:
                return
            time.sleep(SEND_INTERVAL_SECONDS)

    def missing(self):
        return sorted(set(self.sent) - set(self.processed()))


def logged(file, prefix):
    return lambda: re.findall(rf"{prefix} ({NAME}-job-\d+)\n", Path(file).read_text())


def create_queue(suffix, **attributes):
    return sqs.create_queue(QueueName=NAME + suffix, Attributes=attributes)["QueueUrl"]


def delete(url, message):
    """The failover can delay the call beyond the visibility timeout. A FIFO queue then delivers the message again."""
    try:
        sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])
    except sqs.exceptions.ClientError as error:
        if "The receipt handle has expired" not in str(error):
            raise


def boto3_load(name, url, workers, send_options):
    received = []

    def work():
        while True:
            for message in sqs.receive_message(QueueUrl=url, WaitTimeSeconds=20).get("Messages", []):
                received.append(message["Body"])
                delete(url, message)

    for _ in range(workers):
        start(work)
    return Load(name, lambda job: sqs.send_message(QueueUrl=url, MessageBody=job, **send_options), lambda: received[:])


def celery_load():
    """The sample's task always fails once and is retried. The brokers hold a delay, and the worker a countdown."""
    options = itertools.cycle([{"countdown": 3}, {"DelaySeconds": 3}, {}])
    return Load(
        "Celery with retries, delays and countdowns",
        lambda job: send_email.apply_async([job], **next(options)),
        logged("celery.log", "Sent an email to"),
    )


def unfinished(url):
    names = ["ApproximateNumberOfMessages" + state for state in ("", "NotVisible", "Delayed")]
    return sum(map(int, sqs.get_queue_attributes(QueueUrl=url, AttributeNames=names)["Attributes"].values()))


threading.excepthook = exit_on_failure

held_url = create_queue("-held", VisibilityTimeout="3600")
sqs.send_message(QueueUrl=held_url, MessageBody="held")
[held] = sqs.receive_message(QueueUrl=held_url, WaitTimeSeconds=20)["Messages"]

standard_url = create_queue("-standard", VisibilityTimeout="10")
fifo_url = create_queue(".fifo", VisibilityTimeout="10", FifoQueue="true", ContentBasedDeduplication="true")
node_url = create_queue("-node")
fifo = boto3_load("boto3 with a FIFO queue", fifo_url, 1, {"MessageGroupId": "only"})
loads = [
    fifo,
    boto3_load("boto3 with delays", standard_url, 3, {"DelaySeconds": 1}),
    celery_load(),
    Load(
        "sqs-consumer",
        lambda job: sqs.send_message(QueueUrl=node_url, MessageBody=job),
        logged("node.log", "Processed"),
    ),
]
for load in loads:
    wait_until(load.processed, lambda: f"{load.name} has processed no job")
Path("ready").touch()

for load in loads:
    load.sender.join()
    wait_until(lambda: not load.missing(), lambda: f"{load.name} has not processed {load.missing()}")
    print(f"ok: {load.name} processed all {len(load.sent)} jobs")

# A job can be delivered again, but only before the next one.
order = [job for job, _ in itertools.groupby(fifo.processed())]
assert order == fifo.sent, f"the FIFO queue delivered {order}"
print("ok: the FIFO queue kept its order")

assert unfinished(held_url) == 1, "the message that was received before the kill is gone"
sqs.delete_message(QueueUrl=held_url, ReceiptHandle=held["ReceiptHandle"])
for url in held_url, standard_url, fifo_url:
    wait_until(lambda: unfinished(url) == 0, lambda: f"{url} has {unfinished(url)} messages")
print("ok: a receipt handle from before the kill deletes its message")
