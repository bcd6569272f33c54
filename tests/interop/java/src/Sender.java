import java.nio.charset.StandardCharsets;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.compression.CompressionType;
import org.apache.rocketmq.common.message.Message;

/**
 * Compressed bodies for a reader in another language: Sender NAMESRV TOPIC SIZE..., each size with
 * every codec. A body is its size, a blank, and letters up to that size.
 */
public class Sender {
	public static void main(String[] arguments) throws Exception {
		for (CompressionType type : CompressionType.values()) {
			DefaultMQProducer p = new DefaultMQProducer("sender-" + type);
			p.setNamesrvAddr(arguments[0]);
			p.setInstanceName(type.toString());
			p.setSendMsgTimeout(Room.REQUEST_TIMEOUT_MS);
			p.setMqClientApiTimeout(Room.REQUEST_TIMEOUT_MS);
			p.setCompressMsgBodyOverHowmuch(1);
			p.setCompressType(type);
			p.start();
			for (int i = 2; i < arguments.length; i++) {
				p.send(new Message(arguments[1], body(Integer.parseInt(arguments[i]))));
			}
			p.shutdown();
		}
		System.exit(0);
	}

	private static byte[] body(int size) {
		StringBuilder text = new StringBuilder(size + " ");
		while (text.length() < size) {
			text.append((char) ('a' + text.length() / 7 % 26));
		}
		return text.toString().getBytes(StandardCharsets.UTF_8);
	}
}
