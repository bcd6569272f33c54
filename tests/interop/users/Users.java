import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.regex.Pattern;
import org.apache.rocketmq.tools.command.MQAdminStartup;

/** Runs mqadmin's user and ACL commands in one JVM. Arguments: a NameServer and two brokers. */
public class Users {
    static String namesrv;

    /** Runs a command and returns everything that it printed. */
    static String mqadmin(String line) {
        PrintStream out = System.out, err = System.err;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        System.setOut(new PrintStream(printed, true));
        System.setErr(System.out);
        try {
            MQAdminStartup.main((line + " -n " + namesrv).split(" "));
        } finally {
            System.setOut(out);
            System.setErr(err);
        }
        return printed.toString();
    }

    /** Each pattern must occur in the command's output, or must not occur if it starts with "!". */
    static void expect(String line, String... patterns) {
        String printed = mqadmin(line);
        for (String pattern : patterns) {
            boolean isWanted = !pattern.startsWith("!");
            if (Pattern.compile(pattern.substring(isWanted ? 0 : 1)).matcher(printed).find() != isWanted) {
                System.out.printf("mqadmin %s: expected %s, but got:%n%s%n", line, pattern, printed);
                System.exit(1);
            }
        }
    }

    static void succeed(String line) {
        expect(line, "success", "!Exception");
    }

    public static void main(String[] args) {
        namesrv = args[0];
        String a = " -b " + args[1], b = " -b " + args[2], cluster = " -c DefaultCluster";
        String aToB = " -f " + args[1] + " -t " + args[2];

        succeed("createUser -u alice -p first" + a);
        expect("createUser -u alice -p first" + a, "The user is existed");
        succeed("createUser -u bob -p bobs -t Super" + cluster);
        succeed("updateUser -u alice -p second" + a);
        succeed("updateUser -u alice -s disable" + a);
        expect("getUser -u alice" + a, "alice +second +Normal +disable");
        expect("listUser" + b, "bob +bobs +Super +enable", "!alice");
        expect("listUser -f lic" + a, "alice", "!bob");
        succeed("copyUser -u alice,bob" + aToB);
        expect("getUser -u alice" + b, "alice +second +Normal +disable");

        succeed("createAcl -s User:alice -r Topic:Orders*,Group:g -a Pub,Sub -i 10.0.0.0/8 -d Allow" + a);
        succeed("updateAcl -s User:alice -r Group:g -a Sub -d Deny" + a);
        String orders = "Topic:Orders\\* +\\[Pub, Sub\\] +\\[10.0.0.0/8\\] +Allow", group = "Group:g +\\[Sub\\].*Deny";
        expect("getAcl -s User:alice" + a, orders, group);
        expect("listAcl -r Group" + a, group, "!Topic:");
        succeed("copyAcl" + aToB);
        expect("listAcl -s alice" + b, orders, group);
        succeed("deleteAcl -s User:alice -r Group:g" + cluster);
        expect("getAcl -s User:alice" + b, orders, "!Group:");
        succeed("deleteAcl -s User:alice" + b);
        expect("listAcl" + b, "!alice", "!Exception");

        succeed("deleteUser -u alice" + cluster);
        expect("listUser" + a, "bob", "!alice");
        expect("deleteUser -u admin" + a, "edit that file instead");
        System.exit(0);
    }
}
