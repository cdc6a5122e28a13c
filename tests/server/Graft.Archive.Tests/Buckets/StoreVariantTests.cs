using System.Net;
using System.Net.Http.Headers;
using System.Web;

namespace Graft.Archive.Tests;

/// <summary>Tests the differences between S3-compatible services, and their transient failures.</summary>
public sealed class StoreVariantTests
{
    private const string RoleResponse =
        "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
        + "<AccessKeyId>temporary</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
        + "<SessionToken>session</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>"
        + "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>";

    private static readonly BucketUrl Url = new("acme", "", "eu-central-1", ScriptedStorage.Endpoint, null);
    private static readonly byte[] Content = Sample.Bytes(10_000, seed: 1);

    private readonly HastyTime _time = new(TimeSpan.Zero);
    private readonly Dictionary<string, string> _environment = new()
    {
        ["AWS_ACCESS_KEY_ID"] = "id",
        ["AWS_SECRET_ACCESS_KEY"] = "secret",
    };

    [Fact]
    public async Task An_upload_has_the_checksum_that_Object_Lock_requires()
    {
        var storage = new ScriptedStorage(static request => Accept(request));
        using BucketStore store = Open(storage);

        await store.PutAsync("a", "abc"u8.ToArray(), Sample.Token);

        // The test vector of RFC 1321.
        Assert.Equal(
            "900150983cd24fb0d6963f7d28e17f72",
            Convert.ToHexStringLower(storage.Requests[^1].Content!.Headers.ContentMD5!)
        );
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("&sse=AES256", "AES256")]
    [InlineData("&sse=aws:kms", "aws:kms")]
    [InlineData("&kms-key=arn:aws:kms:eu-central-1:1:key/k", "aws:kms arn:aws:kms:eu-central-1:1:key/k")]
    [InlineData("&sse=aws:kms:dsse&kms-key=alias/k", "aws:kms:dsse alias/k")]
    public async Task Only_uploads_and_their_retries_have_the_encryption_headers(string options, string expected)
    {
        var storage = new ScriptedStorage(static request =>
            IsConditional(request) ? Error(501, "NotImplemented") : Accept(request)
        );
        var url = (BucketUrl)ArchiveUrl.Parse($"s3://acme?endpoint={ScriptedStorage.Endpoint}{options}", out _)!;
        using BucketStore store = Open(storage, url);

        Assert.Equal(PutOutcome.Stored, await store.PutAsync("a", Content, Sample.Token));

        Assert.All(storage.Requests, request =>
        {
            IEnumerable<string> values = request
                .Headers.Where(static header =>
                    header.Key.StartsWith("x-amz-server-side-encryption", StringComparison.Ordinal)
                )
                .OrderBy(static header => header.Key.Length)
                .SelectMany(static header => header.Value);
            Assert.Equal(request.Method == HttpMethod.Put ? expected : "", string.Join(' ', values));
        });
    }

    [Theory]
    [InlineData(501, "NotImplemented")]
    [InlineData(400, "InvalidArgument")]
    public async Task A_rejected_condition_is_not_sent_again(int status, string code)
    {
        var storage = new ScriptedStorage(request => IsConditional(request) ? Error(status, code) : Accept(request));
        using BucketStore store = Open(storage);

        Assert.Equal(PutOutcome.Stored, await store.PutAsync("a", Content, Sample.Token));
        Assert.Equal(PutOutcome.Stored, await store.PutAsync("b", Content, Sample.Token));

        Assert.Equal(
            [true, false, false],
            storage.Requests.Where(static request => request.Method == HttpMethod.Put).Select(IsConditional)
        );
    }

    [Theory]
    [InlineData(403, "AccessDenied")]
    [InlineData(400, "InvalidRequest")]
    [InlineData(405, "MethodNotAllowed")]
    public async Task A_denied_delete_does_not_stop_archiving(int status, string code)
    {
        ScriptedStorage storage = ScriptedStorage.Failing((HttpStatusCode)status, code);
        using BucketStore store = Open(storage);

        await new ArchiveLocation(store, Sample.Cluster, ArchiveKeys.None).DeleteAsync("a", Sample.Token);

        Assert.Equal(HttpMethod.Delete, Assert.Single(storage.Requests).Method);
    }

    [Theory]
    [InlineData("", 2)]
    [InlineData("&addressing=virtual", 1)]
    public async Task Virtual_hosted_URLs_are_used_on_request_or_if_required(string option, int requests)
    {
        var storage = new ScriptedStorage(static request =>
            request.RequestUri!.Host == "acme.localhost"
                ? Page(false, "", "a")
                : Error(403, "SecondLevelDomainForbidden")
        );
        using BucketStore store = Open(
            storage,
            (BucketUrl)ArchiveUrl.Parse($"s3://acme?endpoint=http://localhost:9{option}", out _)!
        );

        Assert.Single(await store.ListAllAsync("", Sample.Token));

        Assert.Equal(requests, storage.Requests.Count);
    }

    [Fact]
    public async Task A_listing_continues_after_empty_pages()
    {
        var storage = new ScriptedStorage(static request =>
        {
            var query = HttpUtility.ParseQueryString(request.RequestUri!.Query);
            return (query["start-after"], query["continuation-token"]) switch
            {
                (null, null) => Page(true, "1"),
                (null, "1") => Page(true, "2", "a"),
                ("a", null) => Page(true, "3"),
                ("a", "3") => Page(true, "4"),
                _ => Page(false, "", "b"),
            };
        });
        using BucketStore store = Open(storage);

        List<StoredObject> listed = await store.ListAllAsync("", Sample.Token);

        Assert.Equal(["a", "b"], listed.Select(static each => each.Name));
    }

    [Theory]
    [InlineData("<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>")]
    [InlineData("<R><IsTruncated>true</IsTruncated><NextContinuationToken>same</NextContinuationToken></R>")]
    [InlineData("<R><IsTruncated>true</IsTruncated><Contents><Key>same</Key></Contents></R>")]
    [InlineData("<ListBucketResult><IsTruncated>false</IsTruncated><KeyCount>2</KeyCount></ListBucketResult>")]
    [InlineData("<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>a</Key></Contents><Conte")]
    [InlineData("<html><body>Please sign in</body></html>")]
    public async Task An_incomplete_listing_is_an_error(string xml)
    {
        using BucketStore store = Open(new(_ => new(HttpStatusCode.OK) { Content = ScriptedStorage.Xml(xml) }));

        await Assert.ThrowsAsync<ArchiveException>(() => store.ListAllAsync("", Sample.Token));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_interrupted_download_resumes_where_it_stopped(bool stalls)
    {
        var storage = new ScriptedStorage(request => Partial(request, bytesMax: 3000, stalls));
        using BucketStore store = Open(storage);

        ReadOnlyMemory<byte> read = await store.ReadAsync("a", 100, 50_000, Sample.Token);

        Assert.Equal(Content[100..], read.ToArray());
        Assert.Equal([100, 3100, 6100, 9100], storage.Requests.Select(StartOf));
    }

    [Fact]
    public async Task A_download_without_progress_fails()
    {
        var storage = new ScriptedStorage(request => Partial(request, bytesMax: 0, stalls: true));
        using BucketStore store = Open(storage);

        await Sample.FailAsync(ArchiveError.Away, () => store.ReadAsync("a", 0, 100, Sample.Token));

        Assert.Equal(3, storage.Requests.Count);
    }

    [Fact]
    public async Task Reads_are_retried_a_limited_number_of_times_once_the_storage_has_responded()
    {
        int failures = 1;
        using var inner = new MemoryStore { Objects = { ["a"] = [1] } };
        inner.Before = (_, _) => _ = failures-- > 0 ? throw new ArchiveException(ArchiveError.Away, "Down.") : "";
        using var store = new RetryingStore(inner, new HastyTime(TimeSpan.MaxValue));

        await Sample.FailAsync(ArchiveError.Away, () => store.ListAsync("", "", Sample.Token));
        await store.ListAsync("", "", Sample.Token);
        failures = RetryingStore.AttemptsMax - 1;
        Assert.Equal(1, (await store.ReadAsync("a", 0, 1, Sample.Token)).Length);
        failures = RetryingStore.AttemptsMax;
        await Sample.FailAsync(ArchiveError.Away, () => store.ReadAsync("a", 0, 1, Sample.Token));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_web_identity_token_is_exchanged_for_credentials(bool isTrusted)
    {
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "pod-token", Sample.Token);
        _environment.Clear();
        _environment["AWS_WEB_IDENTITY_TOKEN_FILE"] = file;
        _environment["AWS_ROLE_ARN"] = "arn:aws:iam::111122223333:role/graft";
        _environment["AWS_ENDPOINT_URL_STS"] = ScriptedStorage.Endpoint;
        var exchanges = new List<string>();
        var storage = new ScriptedStorage(request =>
        {
            if (request.Method != HttpMethod.Post)
            {
                return Page(false, "");
            }

            using var body = new StreamReader(request.Content!.ReadAsStream(Sample.Token));
            exchanges.Add(body.ReadToEnd());
            return new(isTrusted ? HttpStatusCode.OK : HttpStatusCode.Forbidden)
            {
                Content = ScriptedStorage.Xml(
                    isTrusted
                        ? RoleResponse
                        : "<ErrorResponse><Error><Code>AccessDenied</Code><Message>No</Message></Error></ErrorResponse>"
                ),
            };
        });
        using BucketStore store = Open(storage, Url with { Credentials = BucketUrl.MachineCredentials });

        Exception? failed = await Record.ExceptionAsync(() => store.ListAsync("", "", Sample.Token));
        File.Delete(file);

        Assert.Contains("WebIdentityToken=pod-token", Assert.Single(exchanges), StringComparison.Ordinal);
        if (isTrusted)
        {
            Assert.Null(failed);
            Assert.Equal("session", storage.Requests[^1].Headers.GetValues("x-amz-security-token").Single());
        }
        else
        {
            Assert.Contains("Check the IAM role", failed!.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(400, "IDPCommunicationError", true)]
    [InlineData(501, "InternalFailure", true)]
    [InlineData(403, "AccessDenied", false)]
    public async Task A_restore_retries_only_a_temporary_error_of_STS(int status, string code, bool isRetried)
    {
        // The SDK may repeat a request twice on its own, after a pause in real time.
        const int Failures = 3;
        string file = Path.GetTempFileName();
        await File.WriteAllTextAsync(file, "pod-token", Sample.Token);
        _environment.Clear();
        _environment["AWS_WEB_IDENTITY_TOKEN_FILE"] = file;
        _environment["AWS_ROLE_ARN"] = "arn:aws:iam::111122223333:role/graft";
        _environment["AWS_ENDPOINT_URL_STS"] = ScriptedStorage.Endpoint;
        int exchanges = 0;
        var storage = new ScriptedStorage(request =>
            request.Method != HttpMethod.Post ? Page(false, "")
            : ++exchanges > Failures ? new(HttpStatusCode.OK) { Content = ScriptedStorage.Xml(RoleResponse) }
            : new((HttpStatusCode)status)
            {
                Content = ScriptedStorage.Xml($"<ErrorResponse><Error><Code>{code}</Code></Error></ErrorResponse>"),
            }
        );
        using var store = new RetryingStore(
            Open(storage, Url with { Credentials = BucketUrl.MachineCredentials }),
            new HastyTime(TimeSpan.MaxValue)
        );

        Exception? failed = await Record.ExceptionAsync(() => store.ListAsync("", "", Sample.Token));
        File.Delete(file);

        Assert.Equal(
            isRetried ? null : ArchiveError.Refused,
            failed is null ? null : Assert.IsType<ArchiveException>(failed).Error as ArchiveError?
        );
        Assert.Equal(isRetried ? Failures + 1 : 1, exchanges);
    }

    private static bool IsConditional(HttpRequestMessage request) => request.Headers.Contains("If-None-Match");

    private static int StartOf(HttpRequestMessage request) => (int)request.Headers.Range!.Ranges.Single().From!;

    private static HttpResponseMessage Accept(HttpRequestMessage request) =>
        new(request.Method == HttpMethod.Head ? HttpStatusCode.NotFound : HttpStatusCode.OK);

    private static HttpResponseMessage Error(int status, string code) =>
        new((HttpStatusCode)status) { Content = ScriptedStorage.Xml($"<Error><Code>{code}</Code></Error>") };

    private static HttpResponseMessage Page(bool isTruncated, string token, params string[] names) =>
        new(HttpStatusCode.OK)
        {
            Content = ScriptedStorage.Xml(
                $"<ListBucketResult><IsTruncated>{(isTruncated ? "true" : "false")}</IsTruncated>"
                    + $"<NextContinuationToken>{token}</NextContinuationToken>"
                    + string.Concat(names.Select(static name => $"<Contents><Key>{name}</Key></Contents>"))
                    + "</ListBucketResult>"
            ),
        };

    // Announces the rest of the content, but delivers only the first bytes.
    private HttpResponseMessage Partial(HttpRequestMessage request, int bytesMax, bool stalls)
    {
        int start = StartOf(request);
        var body = new StreamContent(new CutStream([.. Content.Skip(start).Take(bytesMax)], stalls ? _time : null));
        body.Headers.ContentLength = Content.Length - start;
        body.Headers.ContentRange = new ContentRangeHeaderValue(start, Content.Length - 1, Content.Length);
        return new(HttpStatusCode.PartialContent) { Content = body };
    }

    private BucketStore Open(ScriptedStorage storage, BucketUrl? url = null) =>
        new(url ?? Url, _environment.GetValueOrDefault, _time, storage);

    // After its bytes, either ends or stalls until the reader's timeout.
    private sealed class CutStream(byte[] bytes, HastyTime? stalled) : MemoryStream(bytes)
    {
        public override Task<int> ReadAsync(
            byte[] buffer,
            int offset,
            int count,
            CancellationToken cancellationToken
        ) => ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (Position == Length && stalled is not null)
            {
                stalled.Fire(RangeDownload.StallTimeout);
                Assert.True(cancellationToken.IsCancellationRequested);
            }

            return base.ReadAsync(buffer, cancellationToken);
        }
    }
}
