package move;

import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.security.config.Customizer;
import org.springframework.security.config.annotation.web.builders.HttpSecurity;
import org.springframework.security.core.annotation.AuthenticationPrincipal;
import org.springframework.security.oauth2.client.OAuth2AuthorizedClient;
import org.springframework.security.oauth2.client.annotation.RegisteredOAuth2AuthorizedClient;
import org.springframework.security.oauth2.client.oidc.web.logout.OidcClientInitiatedLogoutSuccessHandler;
import org.springframework.security.oauth2.client.registration.ClientRegistrationRepository;
import org.springframework.security.oauth2.core.oidc.user.OidcUser;
import org.springframework.security.oauth2.jwt.Jwt;
import org.springframework.security.web.SecurityFilterChain;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

/** A login, a logout and a resource server with Spring Security. */
@SpringBootApplication
@RestController
public class Application {
  public static void main(String[] arguments) {
    SpringApplication.run(Application.class, arguments);
  }

  @Bean
  SecurityFilterChain secure(HttpSecurity http, ClientRegistrationRepository clients) {
    var logout = new OidcClientInitiatedLogoutSuccessHandler(clients);
    logout.setPostLogoutRedirectUri("{baseUrl}/bye");
    return http.authorizeHttpRequests(
            paths -> paths.requestMatchers("/bye").permitAll().anyRequest().authenticated())
        .oauth2Login(Customizer.withDefaults())
        .oauth2ResourceServer(server -> server.jwt(Customizer.withDefaults()))
        .logout(options -> options.logoutSuccessHandler(logout))
        .build();
  }

  @GetMapping(path = "/me", produces = "application/json")
  Map<String, Object> showUser(
      @AuthenticationPrincipal OidcUser user,
      @RegisteredOAuth2AuthorizedClient OAuth2AuthorizedClient client) {
    var token = client.getAccessToken().getTokenValue();
    return Map.of("name", user.getName(), "claims", user.getClaims(), "access_token", token);
  }

  @GetMapping("/api")
  Map<String, Object> showCaller(@AuthenticationPrincipal Jwt token) {
    return Map.of("name", token.getSubject(), "claims", token.getClaims());
  }

  @GetMapping("/bye")
  String sayGoodbye() {
    return "bye";
  }
}
