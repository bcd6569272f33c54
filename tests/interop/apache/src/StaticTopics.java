import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.commons.cli.DefaultParser;
import org.apache.commons.cli.Options;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.PullResult;
import org.apache.rocketmq.client.consumer.PullStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.tools.command.SubCommand;
import org.apache.rocketmq.tools.command.topic.RemappingStaticTopicSubCommand;
import org.apache.rocketmq.tools.command.topic.UpdateStaticTopicSubCommand;

/**
 * StaticTopics NAMESRV before|after: mqadmin's commands move queues between the brokers "second" and
 * "interop", before and after Mosaic has taken that one's store from Apache's broker. The body of a
 * message is its logical offset.
 */
public class StaticTopics {
	private final Room room;
	private final MessageQueue queue;

	private StaticTopics(String namesrv, String topic) {
		room = new Room(namesrv, topic, "of" + topic);
		queue = new MessageQueue(topic, "__syslo__global__", 1);
	}

	public static void main(String[] arguments) {
		System.setProperty("rocketmq.namesrv.addr", arguments[0]);
		StaticTopics there = new StaticTopics(arguments[0], "There");
		StaticTopics here = new StaticTopics(arguments[0], "Here");
		try {
			if (arguments[1].equals("before")) {
				there.makeAndMove("second", "interop");
				here.search(here.makeAndMove("interop", "second"));
			} else {
				there.search(there.read("0 1 10000 10001"));
				there.moveUnderConsumer("second");
				there.search(there.read("0 1 10000 10001 20000 20001"));
			}
		} catch (Exception | AssertionError e) {
			e.printStackTrace();
			System.exit(1);
		}
		System.exit(0); // client threads must not keep us
	}

	/** Leaves the group at offset 1. */
	private List<MessageExt> makeAndMove(String from, String to) throws Exception {
		mqadmin(new UpdateStaticTopicSubCommand(), "-qn 2 -b " + from);
		sendTwo(0);
		mqadmin(new RemappingStaticTopicSubCommand(), "-b " + to);
		sendTwo(10000);
		List<MessageExt> all = read("0 1 10000 10001");
		DefaultMQPullConsumer c = puller();
		c.getOffsetStore().updateConsumeOffsetToBroker(queue, 1, false);
		Room.equal("the group's offset", c.fetchConsumeOffset(queue, true), 1L);
		c.shutdown();
		return all;
	}

	private void moveUnderConsumer(String to) throws Exception {
		Set<String> seen = ConcurrentHashMap.newKeySet();
		DefaultMQPushConsumer c = room.pushConsumer("*");
		c.setPollNameServerInterval(200);
		c.setPullTimeDelayMillsWhenException(200);
		c.setPullInterval(500);
		c.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
			messages.forEach(m -> seen.add(Room.text(m)));
			return ConsumeOrderlyStatus.SUCCESS;
		});
		c.start();
		Room.await("the group goes on", () -> seen.contains("10001"));
		c.suspend(); // only to save time: the former broker would hold its next pull for 15 s
		mqadmin(new RemappingStaticTopicSubCommand(), "-b " + to);
		sendTwo(20000);
		c.resume();
		Room.await("the group follows the queue", () -> seen.contains("20001"));
		Room.equal("consumed", seen, Set.of("1", "10000", "10001", "20000", "20001"));
		c.shutdown();
	}

	private void mqadmin(SubCommand command, String line) throws Exception {
		Options options = command.buildCommandlineOptions(new Options());
		String[] words = (line + " -t " + room.topic).split(" ");
		command.execute(new DefaultParser().parse(options, words), options, null);
	}

	private void sendTwo(long first) throws Exception {
		DefaultMQProducer p = room.producer();
		for (long offset : List.of(first, first + 1)) {
			Message m = new Message(room.topic, Room.utf8("" + offset));
			Room.await("a send to the logical queue", () -> {
				p.getDefaultMQProducerImpl().getMqClientFactory().updateTopicRouteInfoFromNameServer(room.topic);
				Room.equal("the offset of a send", p.send(m, queue).getQueueOffset(), offset);
				return true;
			});
		}
	}

	private DefaultMQPullConsumer puller() throws Exception {
		DefaultMQPullConsumer c = room.pullConsumer();
		Room.await("the queue has a broker", () -> c.minOffset(queue) == 0);
		return c;
	}

	private List<MessageExt> read(String bodies) throws Exception {
		DefaultMQPullConsumer c = puller();
		List<MessageExt> all = new ArrayList<>();
		long[] next = {0};
		Room.await("the messages " + bodies, () -> {
			PullResult r = c.pull(queue, "*", next[0], 32);
			next[0] = r.getNextBeginOffset();
			if (r.getPullStatus() == PullStatus.FOUND) {
				all.addAll(r.getMsgFoundList());
			}
			return String.join(" ", all.stream().map(Room::text).toList()).equals(bodies);
		});
		all.forEach(m -> Room.equal("the offset of a message", "" + m.getQueueOffset(), Room.text(m)));
		Room.equal("the end", c.maxOffset(queue), next[0]);
		c.shutdown();
		return all;
	}

	/** Not asked of Apache's broker, which gives the answer of the wrong piece. */
	private void search(List<MessageExt> all) throws Exception {
		DefaultMQPullConsumer c = puller();
		for (int i = 0; i < all.size(); i += 2) {
			MessageExt m = all.get(i);
			Room.equal("by time", c.searchOffset(queue, m.getStoreTimestamp()), m.getQueueOffset());
		}
		Room.equal("the earliest", c.earliestMsgStoreTime(queue), all.get(0).getStoreTimestamp());
		c.shutdown();
	}
}
