using System.Net;
using System.Web;
using Graft.Tests.Support;

namespace Graft.Archive.Tests;

public sealed class BucketStoreTests : IDisposable
{
    private static readonly BucketUrl Url = new("acme", "graft", "eu-central-1", ScriptedStorage.Endpoint, null);

    private readonly string _file = Path.GetTempFileName();
    private readonly Dictionary<string, string> _environment = new()
    {
        ["AWS_ACCESS_KEY_ID"] = "id",
        ["AWS_SECRET_ACCESS_KEY"] = "secret",
    };

    public void Dispose() => File.Delete(_file);

    [Theory]
    [Trait("Tier", "All")]
    [InlineData(403, "InvalidAccessKeyId", ArchiveError.Refused, "Check AWS_ACCESS_KEY_ID")]
    [InlineData(403, "SignatureDoesNotMatch", ArchiveError.Refused, "Check AWS_ACCESS_KEY_ID")]
    [InlineData(400, "ExpiredToken", ArchiveError.Refused, "have expired. Renew")]
    [InlineData(403, "RequestTimeTooSkewed", ArchiveError.Refused, "clock is wrong")]
    [InlineData(403, "AccessDenied", ArchiveError.Refused, "must have permission to list, read, write and delete")]
    [InlineData(404, "NoSuchBucket", ArchiveError.Away, "has no bucket named 'acme'. Create the bucket")]
    [InlineData(400, "AuthorizationHeaderMalformed", ArchiveError.Refused, "region=")]
    [InlineData(403, "QuotaExceeded", ArchiveError.Full, "Increase the quota")]
    [InlineData(507, "XMinioStorageFull", ArchiveError.Full, "Increase the quota")]
    [InlineData(403, "InvalidObjectState", ArchiveError.Unreadable, "is in cold storage")]
    [InlineData(400, "InvalidArgument", ArchiveError.Failed, "returned an error")]
    public async Task A_refusal_says_what_to_do(int status, string code, object error, string advice)
    {
        using BucketStore store = Open(ScriptedStorage.Failing((HttpStatusCode)status, code));
        foreach (
            Func<Task> call in (Func<Task>[])
                [
                    () => store.PutAsync("a", new byte[] { 1 }, Sample.Token),
                    () => store.ReadAsync("a", 0, 10, Sample.Token),
                    () => store.ListAsync("", "", Sample.Token),
                    () => store.DeleteAsync("a", Sample.Token),
                ]
        )
        {
            ArchiveException refused = await Sample.FailAsync((ArchiveError)error, call);

            Assert.Contains(advice, refused.Message, StringComparison.Ordinal);
            Assert.EndsWith($"({status} {code}: No.)", refused.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task An_overloaded_store_is_retried_and_then_reported_as_slow()
    {
        ScriptedStorage storage = ScriptedStorage.Failing(HttpStatusCode.ServiceUnavailable, "SlowDown");
        using BucketStore store = Open(storage);

        await Sample.FailAsync(ArchiveError.Slow, () => store.ListAsync("", "", Sample.Token));

        Assert.Equal(3, storage.Requests.Count);
    }

    [Fact]
    public async Task A_restore_outlasts_server_errors_from_its_first_request()
    {
        // The SDK repeats the first request twice on its own.
        int failures = 3;
        var storage = new ScriptedStorage(_ =>
            failures-- > 0
                ? new(HttpStatusCode.InternalServerError)
                {
                    Content = ScriptedStorage.Xml("<Error><Code>InternalError</Code></Error>"),
                }
                : new(HttpStatusCode.OK) { Content = ScriptedStorage.Xml("<R><IsTruncated>false</IsTruncated></R>") }
        );
        using var store = new RetryingStore(Open(storage), new HastyTime(TimeSpan.MaxValue));

        Assert.Empty(await store.ListAllAsync("", Sample.Token));

        Assert.Equal(4, storage.Requests.Count);
    }

    [Fact]
    public async Task A_restore_waits_for_a_service_that_becomes_unreachable_after_a_server_error()
    {
        // The SDK sends each request three times.
        int requests = 0;
        var storage = new ScriptedStorage(_ =>
            ++requests switch
            {
                <= 3 => new(HttpStatusCode.InternalServerError)
                {
                    Content = ScriptedStorage.Xml("<Error><Code>InternalError</Code></Error>"),
                },
                <= 6 => throw new HttpRequestException("Connection refused."),
                _ => new(HttpStatusCode.OK)
                {
                    Content = ScriptedStorage.Xml("<R><IsTruncated>false</IsTruncated></R>"),
                },
            }
        );
        using var store = new RetryingStore(Open(storage), new HastyTime(TimeSpan.MaxValue));

        Assert.Empty(await store.ListAllAsync("", Sample.Token));
    }

    [Fact]
    public async Task A_conflict_without_an_object_keeps_the_services_reason()
    {
        using BucketStore store = Open(
            new(static request =>
                request.Method == HttpMethod.Head
                    ? new(HttpStatusCode.NotFound)
                    : new(HttpStatusCode.Conflict)
                    {
                        Content = ScriptedStorage.Xml(
                            "<Error><Code>InvalidBucketState</Code><Message>Frozen.</Message></Error>"
                        ),
                    }
            )
        );

        ArchiveException failed = await Sample.FailAsync(ArchiveError.Slow, () =>
            store.PutAsync("a", new byte[] { 1 }, Sample.Token)
        );

        Assert.EndsWith("(409 InvalidBucketState: Frozen.)", failed.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_redirect_names_the_buckets_region()
    {
        using BucketStore store = Open(
            new(static _ =>
                new(HttpStatusCode.MovedPermanently)
                {
                    Headers = { { "x-amz-bucket-region", "eu-west-3" } },
                    Content = ScriptedStorage.Xml("<Error><Code>PermanentRedirect</Code></Error>"),
                }
            )
        );

        ArchiveException moved = await Sample.FailAsync(ArchiveError.Refused, () =>
            store.ListAsync("", "", Sample.Token)
        );

        Assert.Contains("region=eu-west-3", moved.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/acme", 404, "NoSuchKey", true)]
    [InlineData("", 404, "NoSuchKey", true)]
    [InlineData("/acme/", 403, "AccessDenied", true)]
    [InlineData("/storage", 403, "AccessDenied", false)]
    public async Task An_endpoint_that_includes_the_bucket_gets_a_hint(string path, int status, string code, bool has)
    {
        using BucketStore store = Open(
            ScriptedStorage.Failing((HttpStatusCode)status, code),
            Url with
            {
                Endpoint = Url.Endpoint + path,
            }
        );

        ArchiveException failed = await Assert.ThrowsAsync<ArchiveException>(() =>
            store.ListAsync("", "", Sample.Token)
        );

        Assert.Equal(has, failed.Message.Contains("include the bucket's name", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("env", "http://127.0.0.1:9/s3", "/s3/")]
    [InlineData("env", "", "/all/")]
    [InlineData("http://127.0.0.1:9/own", "http://127.0.0.1:9/s3", "/own/")]
    [InlineData("http://127.0.0.1:9/own", "", "/own/")]
    public async Task The_environments_endpoint_is_used_only_on_request(string endpoint, string s3, string path)
    {
        _environment["AWS_ENDPOINT_URL"] = "http://127.0.0.1:9/all";
        _environment["AWS_ENDPOINT_URL_S3"] = s3;
        var url = (BucketUrl)ArchiveUrl.Parse($"s3://acme?endpoint={endpoint}", out _)!;
        var storage = new ScriptedStorage(static _ => new(HttpStatusCode.NoContent));
        using BucketStore store = Open(storage, url);

        await store.DeleteAsync("a", Sample.Token);

        Assert.Equal($"{path}acme/a", Assert.Single(storage.Requests).RequestUri!.AbsolutePath);
    }

    [Theory]
    [InlineData("AWS_ENDPOINT_URL")]
    [InlineData("AWS_ENDPOINT_URL_S3")]
    public void A_URL_without_an_endpoint_is_rejected_while_the_environment_names_one(string variable)
    {
        _environment[variable] = ScriptedStorage.Endpoint;

        ArchiveException refused = Assert.Throws<ArchiveException>(() =>
            Open(ScriptedStorage.Failing(HttpStatusCode.OK, ""), Url with { Endpoint = null })
        );

        Assert.Contains($"{variable} is set. To use the variable, add", refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "neither is set")]
    [InlineData("http://user:hunter2@127.0.0.1:9", "AWS_ENDPOINT_URL is not a valid URL")]
    public void A_missing_or_invalid_endpoint_in_the_environment_is_rejected(string value, string expected)
    {
        _environment["AWS_ENDPOINT_URL"] = value;

        ArchiveException refused = Assert.Throws<ArchiveException>(() =>
            Open(ScriptedStorage.Failing(HttpStatusCode.OK, ""), Url with { Endpoint = "env" })
        );

        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unreachable_store_is_reported_as_unavailable()
    {
        using BucketStore store = Open(new(static _ => throw new HttpRequestException("No route.")));

        ArchiveException away = await Sample.FailAsync(ArchiveError.Away, () =>
            store.ReadAsync("a", 0, 1, Sample.Token)
        );

        Assert.Contains($"{ScriptedStorage.Endpoint} is unreachable", away.Message, StringComparison.Ordinal);
        Assert.Contains("No route.", away.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_credentials_nothing_is_sent_and_the_message_says_where_to_put_them()
    {
        var storage = new ScriptedStorage(static _ => new(HttpStatusCode.OK));
        _environment.Remove("AWS_SECRET_ACCESS_KEY");
        using BucketStore fromEnvironment = Open(storage);
        using BucketStore fromFile = Open(storage, Url with { Credentials = _file });

        ArchiveException one = await Sample.FailAsync(ArchiveError.Refused, () =>
            fromEnvironment.ListAsync("", "", Sample.Token)
        );
        ArchiveException other = await Sample.FailAsync(ArchiveError.Refused, () =>
            fromFile.ListAsync("", "", Sample.Token)
        );

        Assert.Contains(
            "Set the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY",
            one.Message,
            StringComparison.Ordinal
        );
        Assert.Contains($"{_file} must contain the lines", other.Message, StringComparison.Ordinal);
        Assert.Empty(storage.Requests);
    }

    [Fact]
    public async Task Credentials_are_read_again_after_a_minute_and_after_a_refusal()
    {
        HttpStatusCode status = HttpStatusCode.OK;
        var storage = new ScriptedStorage(_ =>
            new(status)
            {
                Content = new StringContent("<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>"),
            }
        );
        var time = new VirtualTime { MovesPerLook = TimeSpan.TicksPerSecond };
        using BucketStore store = Open(storage, Url with { Credentials = _file }, time);

        WriteFile("first");
        await store.ListAsync("", "", Sample.Token);
        WriteFile("second");
        await store.ListAsync("", "", Sample.Token);
        Assert.Equal(["first", "first"], KeysOf(storage));

        for (int i = 0; i < 60; i++)
        {
            time.GetTimestamp();
        }

        await store.ListAsync("", "", Sample.Token);
        Assert.Equal("second", KeysOf(storage)[^1]);

        WriteFile("third");
        status = HttpStatusCode.Forbidden;
        await Sample.FailAsync(ArchiveError.Refused, () => store.ListAsync("", "", Sample.Token));
        status = HttpStatusCode.OK;
        await store.ListAsync("", "", Sample.Token);
        Assert.Equal("third", KeysOf(storage)[^1]);
    }

    [Fact]
    public async Task A_request_to_store_is_plain_enough_for_every_server()
    {
        var storage = new ScriptedStorage(static request =>
            new(request.Method == HttpMethod.Head ? HttpStatusCode.NotFound : HttpStatusCode.OK)
        );
        using BucketStore store = Open(storage);

        Assert.Equal(PutOutcome.Stored, await store.PutAsync("a/b", new byte[100], Sample.Token));

        HttpRequestMessage put = storage.Requests[^1];
        Assert.Equal($"{ScriptedStorage.Endpoint}/acme/graft/a/b", put.RequestUri!.GetLeftPart(UriPartial.Path));
        Assert.Equal("*", put.Headers.GetValues("If-None-Match").Single());
        Assert.Equal(64, put.Headers.GetValues("x-amz-content-sha256").Single().Length);
        Assert.Equal(100, put.Content!.Headers.ContentLength);
        Assert.DoesNotContain(put.Headers, static header =>
            header.Key.Contains("checksum", StringComparison.OrdinalIgnoreCase)
            || header.Key.Contains("trailer", StringComparison.OrdinalIgnoreCase)
            || header.Key.Contains("decoded", StringComparison.OrdinalIgnoreCase)
        );
    }

    [Fact]
    public async Task Many_objects_come_in_pages()
    {
        string[] names = ["tail/1", "tail/2", "tail/3", "tail/4", "tail/5"];
        var storage = new ScriptedStorage(request =>
        {
            string after = HttpUtility.ParseQueryString(request.RequestUri!.Query)["start-after"] ?? "";
            string[] left = [.. names.Where(name => string.CompareOrdinal($"graft/{name}", after) > 0)];
            IEnumerable<string> rows = left.Take(2)
                .Select(static name => $"<Contents><Key>graft/{name}</Key><Size>7</Size></Contents>");
            string isCut = left.Length > 2 ? "true" : "false";
            return new(HttpStatusCode.OK)
            {
                Content = ScriptedStorage.Xml(
                    $"<ListBucketResult><IsTruncated>{isCut}</IsTruncated>{string.Concat(rows)}</ListBucketResult>"
                ),
            };
        });
        using BucketStore store = Open(storage);

        List<StoredObject> listed = await store.ListAllAsync("tail/", Sample.Token);

        Assert.Equal(names.Select(static name => (name, 7L)), listed.Select(static each => (each.Name, each.Bytes)));
        Assert.Equal(3, storage.Requests.Count);
    }

    [Fact]
    public void A_bucket_without_a_region_or_endpoint_is_rejected()
    {
        ArchiveException refused = Assert.Throws<ArchiveException>(() =>
            Open(ScriptedStorage.Failing(HttpStatusCode.OK, ""), Url with { Region = null, Endpoint = null })
        );

        Assert.Contains("s3://acme/graft?region=eu-central-1", refused.Message, StringComparison.Ordinal);
    }

    private static string[] KeysOf(ScriptedStorage storage) =>
        [
            .. storage.Requests.Select(static request =>
                request.Headers.GetValues("Authorization").Single().Split("Credential=")[1].Split('/')[0]
            ),
        ];

    private void WriteFile(string id) =>
        File.WriteAllText(
            _file,
            $"[default]\naws_access_key_id = {id}\naws_secret_access_key = s\n[other]\naws_access_key_id = no\n"
        );

    private BucketStore Open(ScriptedStorage storage, BucketUrl? url = null, TimeProvider? time = null) =>
        new(url ?? Url, _environment.GetValueOrDefault, time ?? TimeProvider.System, storage);
}
