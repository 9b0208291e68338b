#include "schema/http/s3_client.hpp"

#include "schema/base/joined.hpp"
#include "schema/http/request_retries.hpp"
#include "schema/topic_config.hpp"

#include <algorithm>

namespace pessoa {

namespace {

// A gateway's error or a lost answer leaves open what the server has done. Throttling does not.
bool leaves_outcome_open(const result<http_response>& answer) {
  return !answer || (answer->status >= 500 && answer->status != 503);
}

bool asks_for_encryption(const s3_call& call) {
  return std::ranges::any_of(
      call.headers, [](const auto& header) { return header.first == "x-amz-server-side-encryption"; });
}

std::string joined_remedies(std::string_view first, std::string_view second) {
  return joined(first, first.empty() || second.empty() ? "" : "; ", second);
}

// Empty if each can be sent.
std::string header_with_control_character(const http_request& request) {
  for (const auto& [name, value] : request.headers)
    if (std::ranges::any_of(value, [](unsigned char c) { return std::iscntrl(c) != 0; })) return name;
  return {};
}

std::string credentials_remedy(const credentials_source::reading& login) {
  return joined("check the credentials", login.origin.empty() ? "" : " in ", login.origin,
                ", and their rights", login.problem.empty() ? "" : "; they are the earlier ones, because of ",
                login.problem);
}

} // namespace

std::string s3_client::name_of(const std::string& key) const {
  return pessoa::quoted("s3://" + options_.bucket + '/' + key, 400);
}

std::string s3_client::action_of(const s3_call& call) const {
  if (const auto prefix = call.query.find("prefix"); prefix != call.query.end())
    return "cannot list " + name_of(prefix->second);
  const char* verb = call.body ? "write" : call.method == "DELETE" ? "delete" : "read";
  return joined("cannot ", verb, ' ', name_of(call.key));
}

// The one that was used last, whose socket is most likely still open.
s3_client::connection s3_client::take_connection() {
  const std::lock_guard guard{mutex_};
  if (idle_.empty()) return {http_transport{options_.http}, options_.endpoint};
  auto taken = std::move(idle_.back());
  idle_.pop_back();
  return taken;
}

void s3_client::put_back(connection used) {
  const std::lock_guard guard{mutex_};
  idle_.push_back(std::move(used));
}

std::optional<s3_failure> s3_client::reach() {
  http_transport transport{options_.http};
  const auto reached = transport.reach(options_.endpoint.bucket_url());
  if (reached) return std::nullopt;
  return s3_failure{reached.error(), transport.remedy_for(reached.error())};
}

result<http_response> s3_client::attempt(const s3_call& call, const std::optional<s3_credentials>& keys,
                                         std::optional<std::chrono::seconds> time_max, std::string& remedy) {
  auto used = take_connection();
  const auto once = [&]() -> result<http_response> {
    auto request = used.endpoint.request_for(call, keys, clock_->wall());
    if (const auto name = header_with_control_character(request); !name.empty()) {
      remedy = "remove it";
      return {ec::invalid_config, "the header " + name + " has a control character"};
    }
    request.time_max = time_max;
    auto sent = used.transport.send(request);
    if (sent)
      correct_s3_status(call, *sent);
    else
      remedy = used.transport.remedy_for(sent.error());
    return sent;
  };
  auto answer = call.body ? used.endpoint.put(once) : once();
  put_back(std::move(used));
  return answer;
}

s3_reply s3_client::send(const s3_call& call, const s3_login& login, s3_time_limit limit) {
  s3_reply out{action_of(call)};
  const auto failed = [&](const error& why, std::string_view remedy) {
    out.failure = {{why.code, out.action + ": " + why.message, why.reason}, std::string{remedy}};
    return std::move(out);
  };
  request_retries retries{limit.time_max, options_.http.cancelled};
  for (bool has_new_login = false;; ++repeated_) {
    auto used = login.source != nullptr
                    ? login.source->current()
                    : credentials_source::reading{login.keys.value_or(s3_credentials{}), "", ""};
    if (!used)
      return failed(used.error(),
                    used.error().code == ec::disconnected ? "" : options_.remedies.failed_login);
    std::string remedy;
    auto answer = attempt(call, login.source != nullptr ? used->credentials : login.keys,
                          limit.ends_attempt ? std::optional{retries.time_left()} : std::nullopt, remedy);
    if (answer && login.source != nullptr && !has_new_login
        && login.source->replaces_after(*answer, used->credentials)) {
      has_new_login = true;
    } else if (retries.pause_after(answer)) {
      out.may_have_been_applied = out.may_have_been_applied || leaves_outcome_open(answer);
    } else if (!answer) {
      return failed(answer.error(), remedy);
    } else {
      out.answer = std::move(*answer);
      if (!out.answer.succeeded()) out.failure = explain(call, out, *used);
      out.lacks_key = out.answer.status == 404 && read_s3_refusal(out.answer, "").code == "NoSuchKey";
      return out;
    }
  }
}

s3_reply s3_client::read(s3_call call, uint64_t position, uint64_t size, const s3_login& login,
                         s3_time_limit limit) {
  call.headers.emplace_back("Range", joined("bytes=", position, '-', position + size - 1));
  auto out = send(call, login, limit);
  auto& answer = out.answer;
  if (answer.status == 416) { // the range begins at the end, or behind it
    answer.body.clear();
    out.failure.reset();
  }
  if (!answer.succeeded()) return out;
  const auto range = answer.header("content-range");
  if (answer.status == 200 && range.empty()) { // the server has sent the whole object
    if (position > 0 || answer.body.size() > size)
      answer.body = answer.body.substr(std::min(position, answer.body.size()), size);
  } else if ((answer.status != 200 && answer.status != 206) || answer.body.size() > size
             || !(range.empty() || range.starts_with(joined("bytes ", position, '-')))) {
    out.failure = {
        {ec::disconnected, out.action + ": the server has sent another range than the one asked for"}};
  }
  return out;
}

s3_page s3_client::list(const s3_call& call, const s3_login& login, s3_time_limit limit) {
  const auto reply = send(call, login, limit);
  if (reply.failure) return {{}, reply.failure};
  const auto token = call.query.find("continuation-token");
  auto listing = read_s3_listing(reply.answer, token == call.query.end() ? "" : token->second);
  const auto is_misplaced = [&prefix = call.query.at("prefix")](const s3_object& object) {
    return !object.key.starts_with(prefix) || object.size < 0;
  };
  const auto malformed = [&](std::string_view why) {
    return s3_page{{}, s3_failure{{ec::disconnected, joined(reply.action, ": ", why)}}, true};
  };
  if (!listing)
    return malformed(
        joined("the answer is damaged, or is no listing of S3; check ", options_.remedies.endpoint));
  if (std::ranges::any_of(listing->objects, is_misplaced))
    return malformed(
        "the listing is out of order, or has keys from elsewhere; use a server with ordered listings");
  return {std::move(*listing)};
}

s3_failure s3_client::explain(const s3_call& call, const s3_reply& reply,
                              const credentials_source::reading& login) const {
  const auto& remedies = options_.remedies;
  const auto& keys = login.credentials;
  const auto status = reply.answer.status;
  auto refusal = read_s3_refusal(reply.answer, options_.endpoint.region());
  // A page of another server may repeat the headers in any encoding, and a session's token is secret.
  if (refusal.code.empty() && !keys.session_token.empty()) refusal.brief.body.clear();
  const auto message =
      reply.action + ": " + refusal.brief.summary({keys.access_key, keys.secret_key, keys.session_token});
  const auto blocking = [&](std::string_view remedy) {
    return s3_failure{{ec::invalid_config, message}, std::string{remedy}};
  };
  if (!refusal.other_region.empty())
    return blocking(joined("the bucket is in another region: ", remedies.before_region, refusal.other_region,
                           remedies.after_region));
  const bool blames_source = !login.origin.empty() && refusal.code.find("Token") != std::string::npos;
  if (blames_source || (refusal.remedy.empty() && (status == 401 || status == 403))) {
    const auto encryption =
        asks_for_encryption(call) ? remedies.refused_encryption : remedies.missing_encryption;
    return {{ec::denied, message},
            joined_remedies(credentials_remedy(login),
                            call.body && refusal.code == "AccessDenied" ? encryption : "")};
  }
  // A sink skips a record that is too large, so a full quota must not look like that.
  if (call.body && refusal.remedy.empty() && (status == 413 || refusal.code == "EntityTooLarge"))
    return {{ec::message_too_large, message}};
  if (asks_for_encryption(call) && (status == 400 || status == 501) && !refusal.is_transient)
    return blocking(joined_remedies(refusal.remedy, remedies.refused_encryption));
  if (!refusal.remedy.empty()) return blocking(refusal.remedy);
  // A conditional write gets NoSuchKey if a deletion overtakes it.
  if (refusal.is_transient || reply.answer.may_pass() || (call.body && refusal.code == "NoSuchKey"))
    return {{ec::disconnected, message}};
  if (refusal.code == "NoSuchBucket") return blocking("create the bucket, or correct its name");
  if (reply.answer.is_redirect())
    return blocking(joined("redirects are not followed: give the final address as ", remedies.endpoint));
  return blocking(remedies.wrong_address);
}

} // namespace pessoa
