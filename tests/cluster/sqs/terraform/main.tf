# Typical definitions of SQS queues, which .ci/terraform applies. Only the provider is configured for Millrace.

variable "endpoint" {
  description = "The URL of a broker's HTTP port."
  type        = string
}

variable "changed" {
  description = "Selects the second version of the definitions."
  default     = false
}

provider "aws" {
  region                      = "eu-west-1"
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true

  endpoints {
    sqs = var.endpoint
  }

  default_tags {
    tags = { team = "platform" }
  }
}

resource "aws_sqs_queue" "plain" {
  name = "plain"
}

resource "aws_sqs_queue" "failed" {
  name                      = "failed"
  message_retention_seconds = 1209600
  sqs_managed_sse_enabled   = true
}

resource "aws_sqs_queue" "jobs" {
  name                       = "jobs"
  delay_seconds              = 90
  max_message_size           = 2048
  receive_wait_time_seconds  = 10
  visibility_timeout_seconds = var.changed ? 120 : 60
  tags                       = var.changed ? { stage = "production" } : { stage = "test", owner = "Ann Lee" }

  redrive_policy = jsonencode({
    deadLetterTargetArn = aws_sqs_queue.failed.arn
    maxReceiveCount     = var.changed ? 10 : 4
  })
}

resource "aws_sqs_queue_redrive_allow_policy" "failed" {
  queue_url = aws_sqs_queue.failed.id

  redrive_allow_policy = jsonencode({
    redrivePermission = "byQueue"
    sourceQueueArns   = ["arn:aws:sqs:eu-west-1:123456789012:jobs"]
  })
}

resource "aws_sqs_queue" "failed_orders" {
  name                 = "failed-orders.fifo"
  fifo_queue           = true
  redrive_allow_policy = jsonencode({ redrivePermission = "allowAll" })
}

resource "aws_sqs_queue" "orders" {
  name                        = "orders.fifo"
  fifo_queue                  = true
  content_based_deduplication = true
  deduplication_scope         = var.changed ? "queue" : "messageGroup"
  fifo_throughput_limit       = var.changed ? "perQueue" : "perMessageGroupId"
  redrive_allow_policy        = jsonencode({ redrivePermission = "denyAll" })
}

resource "aws_sqs_queue_redrive_policy" "orders" {
  queue_url = aws_sqs_queue.orders.id

  redrive_policy = jsonencode({
    deadLetterTargetArn = "arn:aws:sqs:eu-west-1:123456789012:${aws_sqs_queue.failed_orders.name}"
    maxReceiveCount     = 3
  })
}

resource "aws_sqs_queue" "with_key" {
  name_prefix                       = "with-key-"
  kms_master_key_id                 = var.changed ? null : "alias/aws/sqs"
  kms_data_key_reuse_period_seconds = 600
}
