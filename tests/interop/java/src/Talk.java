import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.RequestCallback;
import org.apache.rocketmq.client.utils.MessageUtil;
import org.apache.rocketmq.common.message.Message;

/** Talk NAMESRV: answers requests to the topic AskJava, and asks each language; see two_brokers. */
public class Talk {
	public static void main(String[] arguments) throws Exception {
		Room room = new Room(arguments[0], "AskJava", "java");
		DefaultMQProducer answers = room.producer();
		answers.setRetryTimesWhenSendFailed(0);
		DefaultMQPushConsumer c = room.pushConsumer("*");
		c.registerMessageListener((MessageListenerConcurrently) (requests, context) -> {
			try {
				answers.send(MessageUtil.createReplyMessage(requests.get(0), requests.get(0).getBody()));
			} catch (Exception e) {
				e.printStackTrace();
			}
			return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
		});
		c.start();
		DefaultMQProducer asks = room.producer();
		for (String topic : List.of("AskC", "AskGo", "AskJava")) {
			Room.await("ten replies in a row from " + topic, () -> {
				for (int i = 0; i < 10; i++) {
					Room.equal("the reply", ask(asks, topic), "ping");
				}
				return true;
			});
		}
		System.out.println("all replies have come");
	}

	/** The blocking request() of 5.3.3 gives up when the send is acknowledged. */
	private static String ask(DefaultMQProducer p, String topic) throws Exception {
		CompletableFuture<Message> reply = new CompletableFuture<>();
		p.request(new Message(topic, Room.utf8("ping")), new RequestCallback() {
			@Override
			public void onSuccess(Message message) {
				if (message != null) { // else that acknowledgement
					reply.complete(message);
				}
			}

			@Override
			public void onException(Throwable e) {
				reply.completeExceptionally(e);
			}
		}, 15_000);
		return new String(reply.get().getBody());
	}
}
