import java.util.Map;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.impl.MQClientAPIImpl;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.TopicConfig;
import org.apache.rocketmq.remoting.protocol.subscription.CustomizedRetryPolicy;
import org.apache.rocketmq.remoting.protocol.subscription.SubscriptionGroupConfig;

/** GrpcTopics NAMESRV BROKER: makes the topics and groups of Grpc.java, as gRPC has no call for it. */
public class GrpcTopics {
	static final int TIMEOUT_MS = 30_000;
	static final Map<String, String> TYPES = Map.of("simple", "NORMAL", "sql", "NORMAL", "push", "NORMAL",
		"%DLQ%push", "NORMAL", "fifo", "FIFO", "fifoPush", "FIFO", "%DLQ%fifoPush", "NORMAL",
		"delay", "DELAY", "transaction", "TRANSACTION");

	public static void main(String[] arguments) throws Exception {
		String admin = System.getenv("MOSAIC_ACCESS_KEY");
		DefaultMQProducer client = new DefaultMQProducer("grpc-topics", admin == null ? null
			: new AclClientRPCHook(new SessionCredentials(admin, System.getenv("MOSAIC_SECRET_KEY"))));
		client.setNamesrvAddr(arguments[0]);
		client.start();
		try {
			MQClientAPIImpl api = client.getDefaultMQProducerImpl().getMqClientFactory().getMQClientAPIImpl();
			for (String name : TYPES.keySet()) {
				TopicConfig topic = new TopicConfig(name, 1, 1);
				topic.getAttributes().put("+message.type", TYPES.get(name));
				api.createTopic(arguments[1], "TBW102", topic, TIMEOUT_MS);
				api.createSubscriptionGroup(arguments[1], group(name), TIMEOUT_MS);
			}
		} finally {
			client.shutdown();
		}
	}

	static SubscriptionGroupConfig group(String topic) {
		SubscriptionGroupConfig group = new SubscriptionGroupConfig();
		group.setGroupName(topic.replace('%', '_'));
		group.setConsumeMessageOrderly(topic.startsWith("fifo"));
		group.setRetryMaxTimes(topic.equals("push") || topic.equals("fifoPush") ? 2 : 16);
		group.getGroupRetryPolicy().setCustomizedRetryPolicy(new CustomizedRetryPolicy(new long[] { 1000 }));
		return group;
	}
}
