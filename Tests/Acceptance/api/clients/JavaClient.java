// Java's HttpClient, with `Expect: 100-continue` for streamed bodies: java JavaClient.java URL FOLDER
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublisher;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.time.Duration;
import java.util.Iterator;
import java.util.stream.Stream;

final class JavaClient {
    interface Step {
        void run() throws Exception;
    }

    static final HttpClient client = HttpClient.newBuilder().followRedirects(HttpClient.Redirect.NORMAL).build();
    static final String small = "günstig\n";
    static final String token = System.getenv().getOrDefault("RAST_TOKEN", "");
    static String url;
    static String folder;

    static HttpRequest.Builder request(String path) {
        return token.isEmpty() ? anonymous(path) : anonymous(path).header("Authorization", "Bearer " + token);
    }

    static HttpRequest.Builder anonymous(String path) {
        return HttpRequest.newBuilder(URI.create(url + path)).timeout(Duration.ofSeconds(20));
    }

    static <T> T body(HttpResponse<T> response) throws IOException {
        if (response.statusCode() >= 300) throw new IOException("status " + response.statusCode());
        return response.body();
    }

    static String get(String path) throws Exception {
        return body(client.send(request(path).build(), BodyHandlers.ofString()));
    }

    static void put(String key, BodyPublisher value, boolean expectsContinue) throws Exception {
        var request = request("/kv/" + folder + key).PUT(value).expectContinue(expectsContinue);
        // Over HTTP/2, nginx never sends `100 Continue`, and this client waits for it without a time limit.
        if (expectsContinue) request.version(HttpClient.Version.HTTP_1_1);
        body(client.send(request.build(), BodyHandlers.ofString()));
    }

    static void check(boolean holds, String problem) throws IOException {
        if (!holds) throw new IOException(problem);
    }

    static void stream() throws Exception {
        var sent = ("x".repeat(99) + "\n").repeat(10_000);
        var once = new ByteArrayInputStream(sent.getBytes());
        put("streamed", BodyPublishers.ofInputStream(() -> once), true);
        var stored = get("/kv/" + folder + "streamed");
        check(stored.equals(sent), stored.length() + " bytes were stored");
    }

    static void watch() throws Exception {
        var response = client.send(request("/watch?prefix=" + folder).build(), BodyHandlers.ofLines());
        try (Stream<String> lines = body(response)) {
            Iterator<String> line = lines.iterator();
            while (!line.next().equals("event: progress")) {}
            put("watched", BodyPublishers.ofString("new"), false);
            while (!line.next().contains("\"value\":\"new\"")) {}
        }
    }

    static void refused() throws Exception {
        var without = client.send(anonymous("/kv/outside").build(), BodyHandlers.discarding()).statusCode();
        var with = client.send(request("/kv/outside").build(), BodyHandlers.discarding()).statusCode();
        check(without == 401 && with == 403, without + " " + with);
    }

    static void run(String name, Step step) {
        var result = "ok";
        try {
            step.run();
        } catch (Exception error) {
            result = error.toString().replace("\n", " ");
        }
        System.out.println(name + " " + result);
    }

    public static void main(String[] arguments) {
        url = arguments[0];
        folder = arguments[1];
        run("write", () -> put("small", BodyPublishers.ofString(small), false));
        run("stream", JavaClient::stream);
        run("read", () -> check(get("/kv/" + folder + "small").equals(small), "another value"));
        run("list", () -> {
            var list = get("/kv?prefix=" + folder + "&keys");
            check(list.contains("\"" + folder + "small\""), list);
        });
        run("watch", JavaClient::watch);
        if (!token.isEmpty()) run("refused", JavaClient::refused);
        System.exit(0);
    }
}
