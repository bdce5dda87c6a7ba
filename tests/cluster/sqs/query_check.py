"""The check of .ci/sqs with a botocore that has only the query protocol. It leaves the empty queue NAME-query."""

import json
import os
import time

import botocore.session

NAME = os.environ["NAME"] + "-query"
TEXT = " a+b & <c>]]> &#xD; \"'\r\n\r\t100 % größer \u0085\u2028\ufffd \U0001f600\U0010ffff "
ATTRIBUTES = {
    "text": {"DataType": "String.label", "StringValue": TEXT},
    "bytes": {"DataType": "Binary", "BinaryValue": bytes(range(256))},
}
TRACE = "Root=1-5759e988-bd862e3fe1be46a994272793"

sqs = botocore.session.get_session().create_client("sqs", endpoint_url=os.environ["AWS_ENDPOINT_URL_SQS"])
assert sqs.meta.service_model.protocol == "query"


def equal(actual, expected):
    assert actual == expected, f"expected {expected!r}, but got {actual!r}"


def eventually(read, expected):
    """Another broker can serve the call before it has the change."""
    deadline = time.monotonic() + 60
    while (actual := read()) != expected and time.monotonic() < deadline:
        time.sleep(0.1)
    equal(actual, expected)


def attribute(url, name):
    return sqs.get_queue_attributes(QueueUrl=url, AttributeNames=[name, "QueueArn"])["Attributes"][name]


def receive(url, count):
    messages = []
    while len(messages) < count:
        messages += sqs.receive_message(
            QueueUrl=url,
            MaxNumberOfMessages=10,
            WaitTimeSeconds=20,
            AttributeNames=["All"],
            MessageAttributeNames=["All"],
        )["Messages"]
    return messages


def ids(batch):
    return [entry["Id"] for entry in batch.get("Successful", [])], [entry["Id"] for entry in batch.get("Failed", [])]


def check_administration(url, failed_url):
    equal(sqs.get_queue_url(QueueName=NAME)["QueueUrl"], url)
    pages = sqs.get_paginator("list_queues").paginate(QueueNamePrefix=NAME, PaginationConfig={"PageSize": 1})
    equal([page["QueueUrls"] for page in pages], [[url], [failed_url]])

    sqs.tag_queue(QueueUrl=url, Tags={"größe": "x y", "empty": ""})
    sqs.untag_queue(QueueUrl=url, TagKeys=["first"])
    equal(sqs.list_queue_tags(QueueUrl=url)["Tags"], {"größe": "x y", "empty": ""})

    policy = {"deadLetterTargetArn": attribute(failed_url, "QueueArn"), "maxReceiveCount": 5}
    sqs.set_queue_attributes(QueueUrl=url, Attributes={"RedrivePolicy": json.dumps(policy), "DelaySeconds": "0"})
    equal(json.loads(attribute(url, "RedrivePolicy")), policy)
    equal(attribute(url, "VisibilityTimeout"), "600")
    eventually(lambda: sqs.list_dead_letter_source_queues(QueueUrl=failed_url).get("queueUrls"), [url])


def check_single_message(url):
    sent = sqs.send_message(
        QueueUrl=url,
        MessageBody=TEXT,
        MessageAttributes=ATTRIBUTES,
        MessageSystemAttributes={"AWSTraceHeader": {"DataType": "String", "StringValue": TRACE}},
    )
    [message] = receive(url, 1)
    equal(message["Body"], TEXT)
    equal(message["MessageAttributes"], ATTRIBUTES)
    equal(message["Attributes"]["AWSTraceHeader"], TRACE)
    equal((message["MessageId"], message["MD5OfBody"]), (sent["MessageId"], sent["MD5OfMessageBody"]))
    equal(message["MD5OfMessageAttributes"], sent["MD5OfMessageAttributes"])
    sqs.change_message_visibility(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"], VisibilityTimeout=60)
    sqs.delete_message(QueueUrl=url, ReceiptHandle=message["ReceiptHandle"])


def check_batches(url):
    names = [str(number) for number in range(9)]
    entries = [{"Id": name, "MessageBody": name, "MessageAttributes": ATTRIBUTES} for name in names]
    sent = sqs.send_message_batch(QueueUrl=url, Entries=[*entries, {"Id": "bad", "MessageBody": "\0"}])
    equal(ids(sent), (names, ["bad"]))
    equal((sent["Failed"][0]["SenderFault"], sent["Failed"][0]["Code"]), (True, "InvalidMessageContents"))

    messages = sorted(receive(url, len(names)), key=lambda message: message["Body"])
    handles = [{"Id": message["Body"], "ReceiptHandle": message["ReceiptHandle"]} for message in messages]
    changes = [{**handle, "VisibilityTimeout": 60} for handle in handles]
    equal(ids(sqs.change_message_visibility_batch(QueueUrl=url, Entries=changes)), (names, []))
    equal(ids(sqs.delete_message_batch(QueueUrl=url, Entries=handles)), (names, []))
    assert "Messages" not in sqs.receive_message(QueueUrl=url)


def check_fifo_queue():
    url = sqs.create_queue(QueueName=NAME + ".fifo", Attributes={"FifoQueue": "true"})["QueueUrl"]
    sent = sqs.send_message(QueueUrl=url, MessageBody="job", MessageGroupId="a", MessageDeduplicationId="1")
    attempt = {"QueueUrl": url, "WaitTimeSeconds": 20, "ReceiveRequestAttemptId": "x", "AttributeNames": ["All"]}
    for _ in range(2):
        [message] = sqs.receive_message(**attempt)["Messages"]
        equal(message["Attributes"]["SequenceNumber"], sent["SequenceNumber"])
    sqs.delete_queue(QueueUrl=url)


def check_move_task(failed_url):
    """The task would take 100 seconds, so it is still running when it is cancelled."""
    url = sqs.create_queue(QueueName=NAME + "-moved")["QueueUrl"]
    for _ in range(10):
        sqs.send_message_batch(QueueUrl=failed_url, Entries=[{"Id": str(i), "MessageBody": "job"} for i in range(10)])
    move = {
        "SourceArn": attribute(failed_url, "QueueArn"),
        "DestinationArn": attribute(url, "QueueArn"),
        "MaxNumberOfMessagesPerSecond": 1,
    }
    handle = sqs.start_message_move_task(**move)["TaskHandle"]
    equal(receive(url, 1)[0]["Body"], "job")
    [task] = sqs.list_message_move_tasks(SourceArn=move["SourceArn"], MaxResults=10)["Results"]
    equal(task, {**task, **move, "TaskHandle": handle, "Status": "RUNNING"})
    assert sqs.cancel_message_move_task(TaskHandle=handle)["ApproximateNumberOfMessagesMoved"] < 100
    sqs.delete_queue(QueueUrl=url)


def check_error(url):
    try:
        sqs.send_message_batch(QueueUrl=url, Entries=[])
    except sqs.exceptions.EmptyBatchRequest as error:
        equal(error.response["Error"]["Type"], "Sender")
    else:
        raise AssertionError("an empty batch was accepted")


queue = sqs.create_queue(QueueName=NAME, Attributes={"VisibilityTimeout": "600"}, tags={"first": "1"})["QueueUrl"]
failed = sqs.create_queue(QueueName=NAME + "-failed")["QueueUrl"]
check_administration(queue, failed)
check_single_message(queue)
check_batches(queue)
check_fifo_queue()
check_move_task(failed)
check_error(queue)
sqs.set_queue_attributes(QueueUrl=queue, Attributes={"RedrivePolicy": ""})
sqs.purge_queue(QueueUrl=queue)
sqs.delete_queue(QueueUrl=failed)
print("ok: botocore 1.29 runs every supported action in the query protocol")
