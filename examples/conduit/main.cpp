// The HTTP API of Conduit, the blog of the RealWorld project. README.md shows how to run it.
#include <flotilla/routes.hpp>

#include "commands.hpp"

namespace conduit {

using web::json_field, web::Request, web::anyone;
const web::Access signed_in = web::signed_in(issuer.name), optional_sign_in = web::optional_sign_in(issuer.name);

struct UserForm {
  MaybeText username, email, bio, image, password;
};
struct CommentForm {
  Text body;
};

Password new_password(const Text& text) {
  if (text.size() < 8) model::raise(model::Violated{"users", "password", ""});
  return Password::of(text);
}

web::Response with_token(Account account, std::string_view token, unsigned status = 200) {
  account.token = token;
  return json_field("user", account, status);
}

web::Response log_in(Request& in, const Text& email, const Text& password, unsigned status = 200) {
  const auto application = in.as_application();
  const auto [id, user] = application.query(find_user(email));
  if (!user.password.is(password) || id == 0) web::refuse(401, "the email address or the password is wrong");
  const auto sign_in = model::issue_sign_in(application.db(), issuer, std::to_string(id), std::chrono::days(7)).value();
  // A new password ends only the sign-ins that exist by then.
  if (application.query(find_user(email)).second.password.hash != user.password.hash)
    web::refuse(401, "the password has just changed");
  return with_token(account_of(user), sign_in.token, status);
}

void add_user_routes(web::Routes& api) {
  api.post("/api/users", anyone, [](Request& in) {
    const auto form = in.body<UserForm>("user");
    const Text email = form.email.value_or(""), password = form.password.value_or("");
    in.call(sign_up(User{form.username.value_or(""), email, "", "", new_password(password)}));
    return log_in(in, email, password, 201);
  });
  api.post("/api/users/login", anyone, [](Request& in) {
    const auto form = in.body<UserForm>("user");
    return log_in(in, form.email.value_or(""), form.password.value_or(""));
  });
  api.get("/api/user", signed_in, [](Request& in) { return with_token(in.query(get_account()), in.token()); });
  api.put("/api/user", signed_in, [](Request& in) {
    const auto form = in.body<UserForm>("user");
    const Text password = form.password.value_or("");  // a form leaves it empty to keep the old one
    const auto hashed = password.empty() ? std::nullopt : std::optional(new_password(password));
    const Account account = in.call(edit_user(UserChange{form.username, form.email, form.bio, form.image, hashed}));
    return hashed ? log_in(in, account.email, password) : with_token(account, in.token());
  });
  api.get("/api/profiles/{name}", optional_sign_in,
          [](Request& in) { return json_field("profile", in.query(get_profile(in.path("name")))); });
  api.post("/api/profiles/{name}/follow", signed_in,
           [](Request& in) { return json_field("profile", in.call(follow(in.path("name"), true))); });
  api.remove("/api/profiles/{name}/follow", signed_in,
             [](Request& in) { return json_field("profile", in.call(follow(in.path("name"), false))); });
}

Window window_of(const Request& in) {
  return {in.parameter<std::uint32_t>("offset", 0), in.parameter<std::uint32_t>("limit", 20)};
}

void add_article_routes(web::Routes& api) {
  api.get("/api/tags", anyone, [](Request& in) { return json_field("tags", in.query(get_tags())); });
  api.get("/api/articles", optional_sign_in, [](Request& in) {
    const auto given = [&](const char* name) { return in.parameter<MaybeText>(name); };
    return in.query(get_articles(Filter{given("tag"), given("author"), given("favorited")}, window_of(in)));
  });
  api.get("/api/articles/feed", signed_in, [](Request& in) { return in.query(get_feed(window_of(in))); });
  api.post("/api/articles", signed_in,
           [](Request& in) { return json_field("article", in.call(publish(in.body<Draft>("article"))), 201); });
  api.get("/api/articles/{slug}", optional_sign_in,
          [](Request& in) { return json_field("article", in.query(get_article(in.path("slug")))); });
  api.put("/api/articles/{slug}", signed_in, [](Request& in) {
    return json_field("article", in.call(edit_article(in.path("slug"), in.body<Draft>("article"))));
  });
  api.remove("/api/articles/{slug}", signed_in, [](Request& in) { in.call(remove_article(in.path("slug"))); });
  api.post("/api/articles/{slug}/favorite", signed_in,
           [](Request& in) { return json_field("article", in.call(favor(in.path("slug"), true))); });
  api.remove("/api/articles/{slug}/favorite", signed_in,
             [](Request& in) { return json_field("article", in.call(favor(in.path("slug"), false))); });
  api.get("/api/articles/{slug}/comments", optional_sign_in,
          [](Request& in) { return json_field("comments", in.query(get_comments(in.path("slug")))); });
  api.post("/api/articles/{slug}/comments", signed_in, [](Request& in) {
    return json_field("comment", in.call(add_comment(in.path("slug"), in.body<CommentForm>("comment").body)));
  });
  api.remove("/api/articles/{slug}/comments/{id}", signed_in,
             [](Request& in) { in.call(remove_comment(in.path("slug"), in.path<Id>("id"))); });
}

web::Response explain(const Error& error, const web::Response& usual) {
  const auto errors = [](unsigned status, const Text& field, const Text& why) {
    return json_field("errors", std::map<Text, std::vector<Text>>{{field, {why}}}, status);
  };
  if (const auto bad = model::error_as<model::Violated>(error)) return errors(422, bad->rule, "is too short or long");
  if (const auto bad = model::error_as<model::Duplicate>(error)) return errors(422, bad->index.substr(3), "is taken");
  if (const auto bad = model::error_as<model::Missing>(error)) return errors(404, bad->table, "not found");
  if (const auto bad = model::error_as<NotYours>(error)) return errors(403, bad->what, "is not yours");
  return errors(usual.status == 400 ? 422 : usual.status, "request", error.message());
}

}  // namespace conduit

int main(int argc, char** argv) {
  using namespace conduit;
  Commands all;
  all.add(users, follows, articles, article_ids, comments, favorites, issuer)
      .add(model::correctable(users, articles, comments));
  add_commands(all);
  add_queries(all);

  web::Routes api;
  add_user_routes(api);
  add_article_routes(api);
  api.allow_visitors(sign_up, get_profile, get_article, get_articles, get_comments, get_tags);
  api.origins = {"*"};
  api.on_error = explain;
  api.ignores_unknown_fields = true;
  api.threads_max = 16;  // bounds the memory for hashing
  return run_command_line(argc, argv, all, api);
}
