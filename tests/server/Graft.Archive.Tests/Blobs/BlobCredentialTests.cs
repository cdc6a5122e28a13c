using System.Net;
using System.Text;
using Graft.Tests.Support;
using static Graft.Archive.Tests.BlobResponses;

namespace Graft.Archive.Tests;

/// <summary>Tests the credentials for Azure Blob Storage. All requests go to a transport without a network.</summary>
public sealed class BlobCredentialTests : IDisposable
{
    private const string Endpoint = "BlobEndpoint=https://127.0.0.1:9/acme";
    private const string Token =
        """{"access_token":"granted","token_type":"Bearer","expires_in":3600,"expires_on":"4102444800"}""";

    private static readonly ContainerUrl Machine = Url with { Credentials = ArchiveUrl.MachineCredentials };

    private readonly string _file = Path.GetTempFileName();
    private readonly Dictionary<string, string> _environment = [];

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("AZURE_STORAGE_CONNECTION_STRING", $"AccountName=acme;AccountKey=a2V5;{Endpoint}", "SharedKey acme:")]
    [InlineData("AZURE_STORAGE_CONNECTION_STRING", $"{Endpoint};SharedAccessSignature=sv=2024-11-04&sig=s", "sig=s")]
    [InlineData("AZURE_STORAGE_KEY", "a2V5cw==", "SharedKey acme:")]
    [InlineData("AZURE_STORAGE_SAS_TOKEN", "?sv=2024-11-04&sig=s%2B%3D", "sig=s%2B%3D")]
    [InlineData("AZURE_STORAGE_SAS_TOKEN", "\"sig=s%2B%3D&sv=2024-11-04\"", "&sig=s%2B%3D&sv=2024-11-04")]
    [InlineData("AZURE_STORAGE_KEY", "\"a2V5cw==\"", "SharedKey acme:")]
    public async Task A_secret_is_read_from_a_variable_or_a_file(string variable, string secret, string expected)
    {
        _environment[variable] = secret;
        await File.WriteAllTextAsync(_file, $"{secret}\r\n", Encoding.UTF8, Sample.Token);
        foreach (string? credentials in (string?[])[null, _file])
        {
            ScriptedStorage storage = Flat(static _ => Page(""));
            using BlobStore store = Open(storage, Url with { Credentials = credentials });

            await store.ListAsync("", "", Sample.Token);

            HttpRequestMessage request = storage.Requests[^1];
            Assert.Equal("/acme/backups", request.RequestUri!.AbsolutePath);
            Assert.Contains(
                expected,
                $"{request.Headers.Authorization} {request.RequestUri.Query}",
                StringComparison.Ordinal
            );
            _environment.Clear();
        }
    }

    [Theory]
    [InlineData("sv=2018-11-09&sig=s%2B%3D")]
    [InlineData("?api-version=2018-11-09&sv=2018-11-09&sig=s%2B%3D")]
    [InlineData($"{Endpoint};SharedAccessSignature=sv=2018-11-09&sig=s%2B%3D")]
    public async Task An_old_SAS_token_does_not_select_an_old_version_of_the_service(string secret)
    {
        await File.WriteAllTextAsync(_file, secret, Sample.Token);
        ScriptedStorage storage = Flat(static request => request.Method == HttpMethod.Put ? Created() : Page(""));
        using BlobStore store = Open(storage, Url with { Credentials = _file });

        await store.PutAsync("a", new byte[] { 1 }, Sample.Token);
        await store.ListAsync("", "a", Sample.Token);

        Assert.Equal(3, storage.Requests.Count);
        foreach (HttpRequestMessage request in storage.Requests)
        {
            var query = System.Web.HttpUtility.ParseQueryString(request.RequestUri!.Query);
            Assert.Equal(request.Headers.GetValues("x-ms-version").Single(), query["api-version"]);
            Assert.Equal(("2018-11-09", "s+="), (query["sv"], query["sig"]));
        }
    }

    [Theory]
    [InlineData("a2V5", "https://acme.blob.core.windows.net/backups")]
    [InlineData("AccountName=acme;AccountKey=a2V5;EndpointSuffix=example", "https://acme.blob.example/backups")]
    [InlineData(
        "BlobEndpoint=https://acme.blob.example/;SharedAccessSignature=sig=s",
        "https://acme.blob.example/backups"
    )]
    public void Without_an_endpoint_the_account_or_the_connection_string_determines_it(string secret, string expected)
    {
        File.WriteAllText(_file, secret);
        ContainerUrl url = Url with { Endpoint = null, Credentials = _file };
        var clients = new ContainerClients(
            url,
            static _ => null,
            TimeProvider.System,
            Flat(static _ => Page("")).CreateAzureTransport()
        );

        Assert.Equal(expected, clients.Get().Uri.GetLeftPart(UriPartial.Path));
    }

    [Theory]
    [InlineData(null, "Set the environment variable AZURE_STORAGE_CONNECTION_STRING")]
    [InlineData("", "must contain one line")]
    [InlineData("hunter2\nhunter2", "must contain one line")]
    [InlineData("hunter2!", "Expected an account key")]
    [InlineData("hunter2=1;hunter2=2", "Expected a connection string")]
    [InlineData("https://acme.blob.example/backups?sv=1&sig=hunter2", "Expected a SAS token")]
    [InlineData("\"sv=1&sig=hunter2", "Expected a SAS token")]
    [InlineData("AccountName=other;AccountKey=hunter22;EndpointSuffix=example", "doesn't refer to acme")]
    [InlineData("BlobEndpoint=https://other.blob.example;SharedAccessSignature=sig=hunter2", "doesn't refer to acme")]
    public async Task An_unusable_secret_is_neither_sent_nor_repeated(string? secret, string expected)
    {
        // An identity is used only on request, even if the environment has one.
        ConfigureWorkload();
        await File.WriteAllTextAsync(_file, secret, Sample.Token);
        ScriptedStorage storage = Flat(static _ => Page(""));
        using BlobStore store = Open(
            storage,
            Url with
            {
                Endpoint = null,
                Credentials = secret is null ? null : _file,
            }
        );

        ArchiveException refused = await Sample.FailAsync(ArchiveError.Refused, () =>
            store.ListAsync("", "", Sample.Token)
        );

        Assert.Contains(expected, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", refused.ToString(), StringComparison.Ordinal);
        Assert.Empty(storage.Requests);
    }

    [Fact]
    public async Task A_secret_is_read_again_after_a_minute_and_after_a_refusal()
    {
        bool isRefused = false;
        ScriptedStorage storage = Flat(_ => isRefused ? Error(403, "AuthenticationFailed") : Page(""));
        var time = new VirtualTime { MovesPerLook = TimeSpan.TicksPerSecond };
        using BlobStore store = Open(storage, Url with { Credentials = _file }, time);

        Assert.Equal("sig=first", await RotateAsync("sig=first"));
        Assert.Equal("sig=first", await RotateAsync("sig=second"));
        for (int i = 0; i < 60; i++)
        {
            time.GetTimestamp();
        }

        Assert.Equal("sig=second", await RotateAsync("sig=second"));
        isRefused = true;
        ArchiveException refused = await Sample.FailAsync(ArchiveError.Refused, () => RotateAsync("sig=third"));
        isRefused = false;
        Assert.DoesNotContain("sig=", refused.ToString(), StringComparison.Ordinal);
        Assert.Equal("sig=third", await RotateAsync("sig=third"));

        async Task<string> RotateAsync(string secret)
        {
            await File.WriteAllTextAsync(_file, secret, Sample.Token);
            await store.ListAsync("", "", Sample.Token);
            return storage.Requests[^1].RequestUri!.Query.Split('&')[^1];
        }
    }

    [Theory]
    [InlineData("")]
    [InlineData("00000000-0000-0000-0000-000000000007")]
    public async Task A_managed_identity_authorizes_requests(string clientId)
    {
        _environment["AZURE_CLIENT_ID"] = clientId;
        ScriptedStorage storage = WithIdentity(static _ => Json(200, Token));
        using BlobStore store = Open(storage, Machine);

        await store.ListAsync("", "", Sample.Token);

        Uri token = storage.Requests[0].RequestUri!;
        Assert.Equal(NoSearch.IdentityEndpoint, token.GetLeftPart(UriPartial.Path));
        Assert.Equal(clientId, System.Web.HttpUtility.ParseQueryString(token.Query)["client_id"] ?? "");
        Assert.Equal("Bearer granted", $"{storage.Requests[^1].Headers.Authorization}");
    }

    [Fact]
    public async Task A_workload_identity_exchanges_the_pods_token_once()
    {
        ConfigureWorkload();
        var exchanges = new List<string>();
        ScriptedStorage storage = WithIdentity(request =>
        {
            using var body = new StreamReader(request.Content!.ReadAsStream(Sample.Token));
            exchanges.Add($"{request.RequestUri} {body.ReadToEnd()}");
            return Json(200, Token);
        });
        using BlobStore store = Open(storage, Machine);

        await store.ListAsync("", "", Sample.Token);
        await store.ListAsync("", "", Sample.Token);

        Assert.Matches(
            "^https://127.0.0.1:9/tenant/oauth2/v2.0/token .*client_assertion=pod-token",
            Assert.Single(exchanges)
        );
        Assert.Equal("Bearer granted", $"{storage.Requests[^1].Headers.Authorization}");
    }

    [Theory]
    [InlineData(400, ArchiveError.Refused, "No matching federated identity")]
    [InlineData(429, ArchiveError.Slow, "temporarily unavailable")]
    [InlineData(0, ArchiveError.Away, "No route.")]
    public async Task A_failed_token_request_is_classified_and_explained(int status, object error, string expected)
    {
        ConfigureWorkload();
        ScriptedStorage storage = WithIdentity(_ =>
            status == 0
                ? throw new HttpRequestException("No route.")
                : Json(status, """{"error":"invalid_request","error_description":"No matching federated identity"}""")
        );
        using BlobStore store = Open(storage, Machine);

        ArchiveException failed = await Sample.FailAsync((ArchiveError)error, () =>
            store.ListAsync("", "", Sample.Token)
        );

        Assert.Contains(expected, failed.Message, StringComparison.Ordinal);
        Assert.Equal(status == 429, failed.IsTemporaryResponse);
    }

    private static HttpResponseMessage Json(int status, string text) =>
        new((HttpStatusCode)status) { Content = new StringContent(text, Encoding.UTF8, "application/json") };

    private static ScriptedStorage WithIdentity(Func<HttpRequestMessage, HttpResponseMessage> respond) =>
        Flat(request => request.RequestUri!.AbsolutePath == "/acme/backups" ? Page("") : respond(request));

    private void ConfigureWorkload()
    {
        File.WriteAllText(_file, "pod-token");
        _environment["AZURE_FEDERATED_TOKEN_FILE"] = _file;
        _environment["AZURE_TENANT_ID"] = "tenant";
        _environment["AZURE_AUTHORITY_HOST"] = "https://127.0.0.1:9/";

        // The identity library remembers throttled clients for the whole process.
        _environment["AZURE_CLIENT_ID"] = $"{Guid.NewGuid()}";
    }

    private BlobStore Open(ScriptedStorage storage, ContainerUrl url, TimeProvider? time = null) =>
        new(url, _environment.GetValueOrDefault, time ?? TimeProvider.System, storage.CreateAzureTransport());
}
