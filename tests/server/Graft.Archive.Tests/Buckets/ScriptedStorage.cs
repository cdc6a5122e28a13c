using System.Net;
using System.Text;
using Amazon.Runtime;
using Azure.Core.Pipeline;

namespace Graft.Archive.Tests;

/// <summary>A fake storage service that responds without a network and records the requests.</summary>
internal sealed class ScriptedStorage(Func<HttpRequestMessage, HttpResponseMessage> answer) : HttpClientFactory
{
    internal const string Endpoint = "http://127.0.0.1:9";

    internal List<HttpRequestMessage> Requests { get; } = [];

    /// <summary>Creates a storage that fails every request with the same error.</summary>
    internal static ScriptedStorage Failing(HttpStatusCode status, string code) =>
        new(request =>
            new(status)
            {
                Content =
                    request.Method == HttpMethod.Head
                        ? new ByteArrayContent([])
                        : Xml($"<Error><Code>{code}</Code><Message>No.</Message></Error>"),
            }
        );

    internal static StringContent Xml(string text) =>
        new($"<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n{text}", Encoding.UTF8, "application/xml");

    internal HttpClientTransport CreateAzureTransport() => new(new Handler(this));

    public override HttpClient CreateHttpClient(IClientConfig clientConfig) => new(new Handler(this));

    public override bool UseSDKHttpClientCaching(IClientConfig clientConfig) => false;

    public override bool DisposeHttpClientsAfterUse(IClientConfig clientConfig) => false;

    private sealed class Handler(ScriptedStorage storage) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            lock (storage.Requests)
            {
                storage.Requests.Add(request);
            }

            HttpResponseMessage response = storage.Answer(request);
            response.RequestMessage = request;
            return Task.FromResult(response);
        }
    }

    private HttpResponseMessage Answer(HttpRequestMessage request) => answer(request);
}
