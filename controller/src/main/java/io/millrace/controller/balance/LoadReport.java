package io.millrace.controller.balance;

/** A broker's latest load report, with its arrival time by the controller's clock. */
public record LoadReport(BrokerLoad load, long receivedMillis) {}
