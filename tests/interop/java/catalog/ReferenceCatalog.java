import java.net.InetSocketAddress;
import java.util.HashMap;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.CatalogUtil;
import org.apache.iceberg.catalog.Catalog;
import org.apache.iceberg.rest.RESTCatalogAdapter;
import org.apache.iceberg.rest.RESTCatalogServlet;
import org.eclipse.jetty.ee10.servlet.ServletContextHandler;
import org.eclipse.jetty.server.Server;

/** ReferenceCatalog PORT NAME=VALUE...: serves a catalog with these properties through Iceberg's own REST handlers, on loopback. */
public class ReferenceCatalog {
  public static void main(String[] arguments) throws Exception {
    Map<String, String> properties = new HashMap<>();
    for (int i = 1; i < arguments.length; i++) {
      String[] pair = arguments[i].split("=", 2);
      properties.put(pair[0], pair[1]);
    }
    Catalog tables = CatalogUtil.buildIcebergCatalog("reference", properties, new Configuration());
    ServletContextHandler routes = new ServletContextHandler();
    routes.addServlet(new RESTCatalogServlet(new RESTCatalogAdapter(tables)), "/*");
    Server listener = new Server(new InetSocketAddress("127.0.0.1", Integer.parseInt(arguments[0])));
    listener.setHandler(routes);
    listener.start();
    listener.join();
  }
}
