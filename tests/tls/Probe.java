// Reads lines of `PORT DIRECTORY`, requests /version with that identity, and prints `ok` or the error.

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.Base64;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocket;
import javax.net.ssl.TrustManagerFactory;

public class Probe {
    public static void main(String[] arguments) {
        new BufferedReader(new InputStreamReader(System.in)).lines().forEach(line -> {
            var words = line.split(" ", 2);
            try {
                System.out.println(request(Integer.parseInt(words[0]), Path.of(words[1])));
            } catch (Exception error) {
                System.out.println(error.toString().replace('\n', ' '));
            }
        });
    }

    static String request(int port, Path identity) throws Exception {
        try (var socket = (SSLSocket) context(identity).getSocketFactory().createSocket("localhost", port)) {
            var parameters = socket.getSSLParameters();
            parameters.setEndpointIdentificationAlgorithm("HTTPS");
            socket.setSSLParameters(parameters);
            socket.getOutputStream().write("GET /version HTTP/1.0\r\n\r\n".getBytes());
            var status = new BufferedReader(new InputStreamReader(socket.getInputStream())).readLine();
            return status.contains(" 200 ") ? "ok" : status;
        }
    }

    static SSLContext context(Path identity) throws Exception {
        var authorities = emptyStore();
        for (var authority : certificates(identity.resolve("ca.pem"))) {
            authorities.setCertificateEntry("ca" + authorities.size(), authority);
        }
        var trust = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
        trust.init(authorities);

        var text = Files.readString(identity.resolve("key.pem")).replaceAll("-----.*-----", "");
        var key = KeyFactory.getInstance("EC").generatePrivate(new PKCS8EncodedKeySpec(Base64.getMimeDecoder().decode(text)));
        var own = emptyStore();
        own.setKeyEntry("own", key, new char[0], certificates(identity.resolve("cert.pem")));
        var keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
        keys.init(own, new char[0]);

        var context = SSLContext.getInstance("TLS");
        context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
        return context;
    }

    static KeyStore emptyStore() throws Exception {
        var store = KeyStore.getInstance("JKS");
        store.load(null, null);
        return store;
    }

    static Certificate[] certificates(Path file) throws Exception {
        try (var input = Files.newInputStream(file)) {
            return CertificateFactory.getInstance("X.509").generateCertificates(input).toArray(new Certificate[0]);
        }
    }
}
