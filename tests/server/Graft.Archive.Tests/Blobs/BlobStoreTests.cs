using System.Net;
using System.Net.Http.Headers;
using System.Web;
using static Graft.Archive.Tests.BlobResponses;

namespace Graft.Archive.Tests;

/// <summary>Tests the documented behavior of Azure Blob Storage that its emulator lacks.</summary>
public sealed class BlobStoreTests
{
    [Theory]
    [InlineData(403, "AuthenticationFailed", ArchiveError.Refused, "Check AZURE_STORAGE_KEY")]
    [InlineData(403, "AuthorizationPermissionMismatch", ArchiveError.Refused, "must have permission to list")]
    [InlineData(403, "AuthorizationFailure", ArchiveError.Refused, "firewall")]
    [InlineData(403, "KeyBasedAuthenticationNotPermitted", ArchiveError.Refused, "credentials=machine")]
    [InlineData(403, "AccountIsDisabled", ArchiveError.Refused, "is disabled")]
    [InlineData(404, "ContainerNotFound", ArchiveError.Away, "has no container named 'backups'")]
    [InlineData(409, "ContainerBeingDeleted", ArchiveError.Away, "has no container named 'backups'")]
    [InlineData(409, "BlobArchived", ArchiveError.Unreadable, "Rehydrate it")]
    [InlineData(400, "Md5Mismatch", ArchiveError.Failed, "returned an error")]
    public async Task An_error_has_advice_and_the_services_reason(int status, string code, object error, string advice)
    {
        using BlobStore store = Open(Flat(_ => Error(status, code, "Expired.")));
        Func<Task>[] calls =
        [
            () => store.PutAsync("a", new byte[] { 1 }, Sample.Token),
            () => store.ReadAsync("a", 0, 10, Sample.Token),
            () => store.ListAsync("", "", Sample.Token),
            () => store.DeleteAsync("a", Sample.Token),
        ];
        foreach (Func<Task> call in calls)
        {
            ArchiveException failed = await Sample.FailAsync((ArchiveError)error, call);

            Assert.Contains(advice, failed.Message, StringComparison.Ordinal);
            Assert.EndsWith($"({status} {code}: No. Expired.)", failed.Message, StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData(500, "InternalError")]
    [InlineData(503, "ServerBusy")]
    public async Task A_restore_outlasts_server_errors_from_its_first_request(int status, string code)
    {
        // The SDK repeats the first request twice on its own.
        int failures = 3;
        var storage = new ScriptedStorage(request =>
            failures-- > 0 ? Error(status, code)
            : IsAccountRequest(request) ? Account(isHierarchical: false)
            : Page("", Blob("a"))
        );
        using var store = new RetryingStore(Open(storage), new HastyTime(TimeSpan.MaxValue));

        Assert.Single(await store.ListAllAsync("", Sample.Token));
    }

    [Fact]
    public async Task An_unreachable_service_is_reported_with_the_cause()
    {
        using BlobStore store = Open(new(static _ => throw new HttpRequestException("No route.")));

        ArchiveException away = await Sample.FailAsync(ArchiveError.Away, () => store.ListAsync("", "", Sample.Token));

        Assert.Equal("https://127.0.0.1:9 is unreachable. Check the network and the endpoint. No route.", away.Message);
    }

    [Fact]
    public async Task An_upload_is_one_conditional_request_with_a_checksum()
    {
        ScriptedStorage storage = Flat(static _ => Created());
        using BlobStore store = Open(storage, Url with { EncryptionScope = "scope" });

        Assert.Equal(PutOutcome.Stored, await store.PutAsync("a/b", "abc"u8.ToArray(), Sample.Token));

        HttpRequestMessage put = Assert.Single(storage.Requests.Skip(1));
        Assert.Equal("/acme/backups/graft/a/b", Uri.UnescapeDataString(put.RequestUri!.AbsolutePath));
        Assert.Equal("*", put.Headers.GetValues("If-None-Match").Single());
        Assert.Equal("scope", put.Headers.GetValues("x-ms-encryption-scope").Single());

        // The test vector of RFC 1321.
        Assert.Equal("900150983cd24fb0d6963f7d28e17f72", Convert.ToHexStringLower(put.Content!.Headers.ContentMD5!));
    }

    [Theory]
    [InlineData(409, "BlobImmutableDueToPolicy")]
    [InlineData(409, "BlobImmutableDueToLegalHold")]
    [InlineData(409, "SnapshotsPresent")]
    public async Task A_denied_delete_does_not_stop_archiving(int status, string code)
    {
        ScriptedStorage storage = Flat(_ => Error(status, code));
        using BlobStore store = Open(storage);

        await new ArchiveLocation(store, Sample.Cluster, ArchiveKeys.None).DeleteAsync("a", Sample.Token);

        Assert.Equal(HttpMethod.Delete, storage.Requests[^1].Method);
    }

    [Fact]
    public async Task A_listing_follows_empty_pages_and_omits_earlier_names()
    {
        ScriptedStorage storage = Flat(static request =>
        {
            var query = HttpUtility.ParseQueryString(request.RequestUri!.Query);
            return (query["startFrom"], query["marker"]) switch
            {
                (null, null) => Page("1"),
                (null, "1") => Page("2", Blob("a"), Blob("b")),
                ("graft/b", null) => Page("3", Blob("a"), Blob("b")),
                ("graft/b", "3") => Page("4"),
                ("graft/b", "4") => Page("", Blob("c", "<AccessTier>Archive</AccessTier>")),
                _ => Error(400, "InvalidQueryParameterValue"),
            };
        });
        using BlobStore store = Open(storage);

        List<StoredObject> listed = await store.ListAllAsync("", Sample.Token);

        Assert.Equal(
            [("a", 7L, "0x1", false), ("b", 7L, "0x1", false), ("c", 7L, "0x1", true)],
            listed.Select(static each => (each.Name, each.Bytes, each.Version, each.IsCold))
        );
    }

    [Theory]
    [InlineData("<EnumerationResults><Blobs/><NextMarker>same</NextMarker></EnumerationResults>")]
    [InlineData("<EnumerationResults><Blobs/></EnumerationResults>")]
    [InlineData("<EnumerationResults><NextMarker/></EnumerationResults>")]
    [InlineData(
        "<EnumerationResults><Blobs><Blob><Name>graft/a</Name></Blob></Blobs><NextMarker/></EnumerationResults>"
    )]
    [InlineData("<EnumerationResults><Blobs><Blob><Na")]
    [InlineData("<html><body>Please sign in</body></html>")]
    public async Task An_incomplete_listing_is_an_error(string xml)
    {
        using BlobStore store = Open(Flat(_ => new(HttpStatusCode.OK) { Content = ScriptedStorage.Xml(xml) }));

        await Sample.FailAsync(ArchiveError.Failed, () => store.ListAllAsync("", Sample.Token));
    }

    [Fact]
    public async Task Nothing_is_written_to_an_account_that_reports_a_hierarchical_namespace()
    {
        var storage = new ScriptedStorage(static _ => Account(isHierarchical: true));
        using BlobStore store = Open(storage);

        await AssertHierarchicalAsync(store);

        Assert.All(storage.Requests, static request => Assert.True(IsAccountRequest(request)));
    }

    [Theory]
    [InlineData("")]
    [InlineData("<ResourceType>file</ResourceType>")]
    public async Task Without_access_to_the_account_a_listing_reveals_the_namespace(string properties)
    {
        bool isEmpty = true;
        var storage = new ScriptedStorage(request =>
        {
            isEmpty &= request.Method != HttpMethod.Put;
            return IsAccountRequest(request) ? Error(403, "AuthorizationPermissionMismatch")
                : request.Method == HttpMethod.Put ? Created()
                : isEmpty ? Page("")
                : Page("", Blob("a", properties));
        });
        using BlobStore store = Open(storage);
        Assert.Empty(await store.ListAllAsync("", Sample.Token));

        if (properties.Length > 0)
        {
            await AssertHierarchicalAsync(store);
            return;
        }

        await store.PutAsync("a", new byte[] { 1 }, Sample.Token);
        storage.Requests.Clear();
        await store.PutAsync("b", new byte[] { 1 }, Sample.Token);
        Assert.Equal(HttpMethod.Put, Assert.Single(storage.Requests).Method);
    }

    [Fact]
    public async Task An_interrupted_download_resumes_where_it_stopped()
    {
        byte[] content = Sample.Bytes(10_000, seed: 1);
        using BlobStore store = Open(
            Flat(request =>
            {
                int start = (int)
                    RangeHeaderValue.Parse(request.Headers.GetValues("x-ms-range").Single()).Ranges.Single().From!;
                var body = new ByteArrayContent([.. content.Skip(start).Take(3000)]);
                body.Headers.ContentLength = content.Length - start;
                body.Headers.ContentRange = new(start, content.Length - 1, content.Length);
                return new(HttpStatusCode.PartialContent) { Headers = { { "ETag", "\"1\"" } }, Content = body };
            })
        );

        Assert.Equal(content[100..], (await store.ReadAsync("a", 100, 50_000, Sample.Token)).ToArray());
    }

    [Theory]
    [InlineData("https://localhost:9/backups")]
    [InlineData("https://localhost:9/other")]
    [InlineData("https://127.0.0.1:9")]
    public void An_endpoint_that_would_select_another_container_is_rejected(string endpoint)
    {
        ArchiveException refused = Assert.Throws<ArchiveException>(() =>
            Open(Flat(static _ => Page("")), Url with { Endpoint = endpoint })
        );

        Assert.Contains("without the container's name", refused.Message, StringComparison.Ordinal);
    }

    private static async Task AssertHierarchicalAsync(BlobStore store)
    {
        Func<Task>[] calls =
        [
            () => store.PutAsync("a", new byte[] { 1 }, Sample.Token),
            () => store.PutAsync("b", new byte[] { 1 }, Sample.Token),
            () => store.ListAsync("", "", Sample.Token),
        ];
        foreach (Func<Task> call in calls)
        {
            ArchiveException refused = await Sample.FailAsync(ArchiveError.Failed, call);
            Assert.Contains("has a hierarchical namespace", refused.Message, StringComparison.Ordinal);
        }
    }

    private static BlobStore Open(ScriptedStorage storage, ContainerUrl? url = null) =>
        new(
            url ?? Url,
            static name => name == "AZURE_STORAGE_KEY" ? "a2V5" : null,
            TimeProvider.System,
            storage.CreateAzureTransport()
        );
}
