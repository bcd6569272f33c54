import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.List;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.client.producer.selector.SelectMessageQueueByHash;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.remoting.RPCHook;

/** Shop TOPIC GROUP: a remoting producer and push consumer with default settings. ../clients describes the output. */
public class Shop {
	private static final String MODE = System.getenv("CONSUMER_MODE"); // see ../../support/applications.py

	public static void main(String[] arguments) throws Exception {
		String topic = arguments[0];
		RPCHook keys = new AclClientRPCHook(new SessionCredentials(System.getenv("ACCESS_KEY"), System.getenv("SECRET_KEY")));
		DefaultMQProducer producer = new DefaultMQProducer(arguments[1], keys);
		producer.start();
		consume(topic, arguments[1], keys);
		if (System.getenv("SECOND_CONSUMER_MS") != null) {
			Thread.sleep(Long.parseLong(System.getenv("SECOND_CONSUMER_MS")));
			consume(topic, arguments[1], keys);
		}
		long intervalMs = Long.parseLong(System.getenv("SEND_INTERVAL_MS"));
		for (int n = 0; System.in.available() == 0; n++, Thread.sleep(intervalMs)) {
			String body = topic + "-" + n;
			System.out.println("began " + body + " " + System.nanoTime() / 1_000_000);
			try {
				Message message = new Message(topic, body.getBytes(UTF_8));
				// The client never retries an ordered send.
				SendResult result = n % 2 == 0 ? producer.send(message)
					: producer.send(message, new SelectMessageQueueByHash(), n / 2 % 8);
				System.out.println(result.getSendStatus() == SendStatus.SEND_OK
					? "acked " + body + " " + result.getMsgId() : "failed " + body + " " + result.getSendStatus());
			} catch (Exception failure) {
				System.out.println("failed " + body + " " + failure.toString().replace('\n', ' '));
			}
		}
		System.out.println("ended -");
	}

	/** On a busy machine, the first request can exceed its timeout of 3 s, which fails a consumer's start. */
	private static void consume(String topic, String group, RPCHook keys) throws InterruptedException {
		while (!tryToConsume(topic, group, keys)) {
			Thread.sleep(500);
		}
	}

	private static void print(String member, List<MessageExt> messages) {
		for (var message : messages) {
			String body = new String(message.getBody(), UTF_8);
			if (MODE != null) {
				System.out.println("position " + member + " " + message.getQueueId() + " " + message.getQueueOffset());
			}
			System.out.println("arrived " + body + " " + System.nanoTime() / 1_000_000);
			System.out.println("received " + body + " " + message.getMsgId());
		}
	}

	private static boolean tryToConsume(String topic, String group, RPCHook keys) {
		DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group, keys, new AllocateMessageQueueAveragely());
		consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
		String member = "member" + System.nanoTime();
		if ("broadcast".equals(MODE)) {
			// The enum is in different packages in 4.x and 5.x.
			consumer.setMessageModel(Enum.valueOf(consumer.getMessageModel().getDeclaringClass(), "BROADCASTING"));
			consumer.setInstanceName(member);
		}
		if ("orderly".equals(MODE)) {
			consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
				print(member, messages);
				return ConsumeOrderlyStatus.SUCCESS;
			});
		} else {
			consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
				print(member, messages);
				return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
			});
		}
		try {
			consumer.subscribe(topic, "*");
			consumer.start();
			return true;
		} catch (Exception failure) {
			failure.printStackTrace();
			consumer.shutdown();
			return false;
		}
	}
}
