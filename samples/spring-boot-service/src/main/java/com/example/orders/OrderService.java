package com.example.orders;

import io.millrace.client.MillraceClient;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;

/** A web service that accepts orders, and processes them in the background. */
@SpringBootApplication
public class OrderService {
    public static void main(String[] args) {
        SpringApplication.run(OrderService.class, args);
    }

    /** One client serves the whole application. Spring closes it at shutdown. */
    @Bean
    MillraceClient millrace(@Value("${millrace.bootstrap}") String bootstrap) {
        return MillraceClient.builder().bootstrap(bootstrap).build();
    }
}
