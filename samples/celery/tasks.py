from celery import Celery

app = Celery("tasks", broker="sqs://")  # The endpoint and the credentials come from the AWS_* variables.
app.conf.task_acks_late = True  # A job stays in the queue until it has finished.
app.conf.broker_transport_options = {"visibility_timeout": 30}  # in seconds; longer than the longest job


@app.task(bind=True, max_retries=10)
def send_email(self, address):
    if self.request.retries == 0:  # Pretend that the first attempt fails.
        raise self.retry(exc=ConnectionError("the mail server is down"), countdown=0, DelaySeconds=2)
    print(f"Sent an email to {address}")
