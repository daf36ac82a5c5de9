"""One loopback server that plays an S3 bucket and the services that issue its credentials. It checks every signature."""

import base64
import hashlib
import hmac
import http.server
import json
import select
import threading
import urllib.parse

BUCKET = "bucket"
PAGE = 2  # objects in a listing
TOKEN_START = "1+a/b= "


class Aws(http.server.ThreadingHTTPServer):
    def __init__(self):
        super().__init__(("127.0.0.1", 0), Request)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.objects, self.uploads = {}, {}
        self.secrets, self.expired = {}, set()  # by access key
        self.proof = "first"  # what a container or a web identity must show
        self.expires_at_part = None
        self.loses_upload = False  # at its completion
        self.completion = xml("CompleteMultipartUploadResult")  # the body of the answer. None: the connection is closed instead
        self.completion_steps = []  # functions. A completion calls each, and sends a space after it
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()

    def issue(self):
        key = f"KEY{len(self.secrets)}"
        self.secrets[key] = f"secret/{key}+"
        return {"AccessKeyId": key, "SecretAccessKey": self.secrets[key], "SessionToken": f"token+{key}=", "Expiration": "2099-01-01T00:00:00Z"}

    def expire_all(self):
        self.expired |= set(self.secrets)

    def environment(self, home):
        """Every address leads here, and no source of credentials is set up."""
        return {"HOME": str(home), "PATH": "/usr/bin:/bin", "AWS_ENDPOINT_URL": self.url, "AWS_ENDPOINT_URL_STS": self.url,
                "AWS_EC2_METADATA_SERVICE_ENDPOINT": self.url, "AWS_EC2_METADATA_DISABLED": "true"}


def xml(name, *content, **elements):
    return f"<{name}>{''.join(content)}{''.join(xml(key, str(value)) for key, value in elements.items())}</{name}>"


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def serve(self):
        path, _, query = self.path.partition("?")
        self.query = dict(urllib.parse.parse_qsl(query, keep_blank_values=True))
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if path.startswith(f"/{BUCKET}/"):
            answer = self.refusal(path) or self.bucket(urllib.parse.unquote(path[len(BUCKET) + 2:]))
        else:
            answer = self.issuer(path)
        if answer is None:
            self.close_connection = True
            return
        status, body, *headers = answer
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        for header in [*headers, ("Content-Length", len(body)), ("ETag", '"tag"')]:
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_DELETE = serve

    def issuer(self, path):
        aws, roles = self.server, "/latest/meta-data/iam/security-credentials/"
        if (self.command, path) == ("PUT", "/latest/api/token") and self.headers["X-aws-ec2-metadata-token-ttl-seconds"]:
            return 200, "pass"
        has_pass = self.headers["X-aws-ec2-metadata-token"] == "pass"
        if path == roles and has_pass:
            return 200, "backup"
        if (path == roles + "backup" and has_pass) or (path == "/container" and self.headers["Authorization"] == aws.proof):
            return 200, json.dumps(aws.issue()).replace("SessionToken", "Token")
        form = dict(urllib.parse.parse_qsl(self.body.decode()))
        if form.get("WebIdentityToken") == aws.proof:
            return 200, xml(form["Action"] + "Response", xml(form["Action"] + "Result", xml("Credentials", **aws.issue())))
        return 403, xml("ErrorResponse", xml("Error", Code="AccessDenied"))

    def refusal(self, path):
        fields = dict(field.strip().split("=") for field in self.headers["Authorization"].removeprefix("AWS4-HMAC-SHA256").split(","))
        key, _, scope = fields["Credential"].partition("/")
        query = urllib.parse.urlencode(sorted(self.query.items()), quote_via=urllib.parse.quote)
        headers = "".join(f"{name}:{self.headers[name]}\n" for name in fields["SignedHeaders"].split(";"))
        canonical = f"{self.command}\n{path}\n{query}\n{headers}\n{fields['SignedHeaders']}\n{hashlib.sha256(self.body).hexdigest()}"
        signature = f"AWS4{self.server.secrets.get(key)}".encode()
        for part in *scope.split("/"), f"AWS4-HMAC-SHA256\n{self.headers['x-amz-date']}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}":
            signature = hmac.digest(signature, part.encode(), "sha256")
        if signature.hex() != fields["Signature"] or self.headers["x-amz-security-token"] != f"token+{key}=":
            return 403, xml("Error", Code="SignatureDoesNotMatch")
        if key in self.server.expired:
            return 400, xml("Error", Code="ExpiredToken")
        if self.command == "PUT" and self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(self.body).digest()).decode():
            return 400, xml("Error", Code="InvalidRequest", Message="Content-MD5 is required with Object Lock")
        return None

    def bucket(self, key):
        objects = self.server.objects
        if "uploads" in self.query or "uploadId" in self.query:
            return self.upload(key)
        if not key:
            return self.listing()
        if self.command == "PUT":
            objects[key] = self.body
            return 200, ""
        if key not in objects:
            return 404, xml("Error", Code="NoSuchKey")
        if self.command == "DELETE":
            del objects[key]
            return 204, ""
        first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
        piece = objects[key][first:last + 1]
        return 206, piece, ("Content-Range", f"bytes {first}-{first + len(piece) - 1}/{len(objects[key])}")

    def listing(self):
        prefix, delimiter, objects = self.query["prefix"], self.query.get("delimiter"), dict(self.server.objects)
        after = self.query.get("continuation-token", self.query.get("start-after", "")).removeprefix(TOKEN_START)
        names = {prefix + "".join(name[len(prefix):].partition(delimiter)[:2]) if delimiter else name for name in objects if name.startswith(prefix)}
        names = sorted(name for name in names if name > after)
        rows = [xml("Contents", Key=name, Size=len(objects[name])) if name in objects else xml("CommonPrefixes", Prefix=name) for name in names[:PAGE]]
        more = {"IsTruncated": "true", "NextContinuationToken": TOKEN_START + names[PAGE - 1]} if len(names) > PAGE else {}
        return 200, xml("ListBucketResult", *rows, **more)

    def upload(self, key):
        aws = self.server
        if self.command == "GET":
            return 200, xml("ListMultipartUploadsResult")
        if "uploads" in self.query:
            aws.uploads[TOKEN_START + key] = {}
            return 200, xml("InitiateMultipartUploadResult", UploadId=TOKEN_START + key)
        if self.query["uploadId"] not in aws.uploads:
            return 404, xml("Error", Code="NoSuchUpload")
        if self.command == "PUT":
            aws.uploads[self.query["uploadId"]][int(self.query["partNumber"])] = self.body
            if aws.expires_at_part == int(self.query["partNumber"]):
                aws.expire_all()
            return 200, ""
        parts = aws.uploads.pop(self.query["uploadId"])
        if self.command == "DELETE":
            return 204, ""
        return self.complete(key, b"".join(parts[number] for number in sorted(parts)))

    def complete(self, key, content):
        """Like S3, it sends the status first. The upload is lost if the client hangs up before the end."""
        aws = self.server
        if aws.completion is not None:
            self.send_response(200)
            self.send_header("Content-Length", len(aws.completion_steps) + len(aws.completion))
            self.send_header("Connection", "close")
            self.end_headers()
        for step in aws.completion_steps:
            step()
            self.wfile.write(b" ")
            if select.select([self.connection], [], [], 0.03)[0]:
                return
        if not aws.loses_upload:
            aws.objects[key] = content
        self.wfile.write((aws.completion or "").encode())
