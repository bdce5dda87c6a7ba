/**
 * Tests that make the same calls of the AWS SDK against Millrace and ElasticMQ, and compare the results. ElasticMQ is
 * not the specification: AWS's API reference decides a difference. {@code sqs-differences.txt} lists the accepted
 * differences with their reasons.
 */
package io.millrace.broker.listener.sqs.differential;
