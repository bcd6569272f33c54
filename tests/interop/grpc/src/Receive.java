import static java.nio.charset.StandardCharsets.UTF_8;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;

/**
 * Receive ENDPOINT all|even NUMBER...: the consumer of ../../mirror_from. It receives until it has seen each
 * number as a body, and acknowledges all messages or only the even ones.
 */
public class Receive {
	public static void main(String[] arguments) {
		try {
			run(arguments[0], arguments[1].equals("all"), new TreeSet<>(List.of(arguments).subList(2, arguments.length)));
		} catch (Throwable e) {
			e.printStackTrace();
			Runtime.getRuntime().halt(1);
		}
		Runtime.getRuntime().halt(0); // client threads must not keep the process
	}

	static void run(String endpoint, boolean acknowledgesAll, Set<String> missing) throws Exception {
		SimpleConsumer consumer = ClientServiceProvider.loadService().newSimpleConsumerBuilder()
			.setClientConfiguration(ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false)
				.setRequestTimeout(Duration.ofSeconds(30)).build())
			.setConsumerGroup("Pop").setAwaitDuration(Duration.ofSeconds(5))
			.setSubscriptionExpressions(Map.of("Orders", FilterExpression.SUB_ALL)).build();
		int expected = missing.size(), repeats = 0;
		while (!missing.isEmpty()) {
			System.err.println("waiting for " + missing);
			for (MessageView view : consumer.receive(32, Duration.ofSeconds(30))) {
				String body = UTF_8.decode(view.getBody()).toString();
				repeats += missing.remove(body) ? 0 : 1;
				if (acknowledgesAll || Integer.parseInt(body) % 2 == 0) {
					consumer.ack(view);
				}
			}
		}
		consumer.close();
		System.out.println("PASS gRPC has received " + expected + " messages, and " + repeats + " again");
	}
}
