package move;

import io.quarkus.oidc.IdToken;
import io.quarkus.security.Authenticated;
import io.quarkus.security.identity.SecurityIdentity;
import jakarta.annotation.security.RolesAllowed;
import jakarta.inject.Inject;
import jakarta.json.Json;
import jakarta.json.JsonObjectBuilder;
import jakarta.ws.rs.GET;
import jakarta.ws.rs.Path;
import java.io.ByteArrayInputStream;
import java.util.Base64;
import org.eclipse.microprofile.jwt.JsonWebToken;

/** A web application and an API with quarkus-oidc. */
@Path("/")
@Authenticated
public class Pages {
  @Inject SecurityIdentity identity;
  @Inject JsonWebToken accessToken;
  @Inject @IdToken JsonWebToken idToken;

  @GET
  @Path("me")
  public String showUser() {
    return describe(idToken).add("access_token", accessToken.getRawToken()).build().toString();
  }

  @GET
  @Path("api")
  public String showCaller() {
    return describe(accessToken).build().toString();
  }

  @GET
  @Path("operations")
  @RolesAllowed("operator")
  public String showOperations() {
    return "operations";
  }

  private JsonObjectBuilder describe(JsonWebToken token) {
    var payload = Base64.getUrlDecoder().decode(token.getRawToken().split("\\.")[1]);
    return Json.createObjectBuilder()
        .add("name", identity.getPrincipal().getName())
        .add("roles", Json.createArrayBuilder(identity.getRoles()))
        .add("claims", Json.createReader(new ByteArrayInputStream(payload)).readObject());
  }
}
