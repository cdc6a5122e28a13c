using System.Net;

namespace Graft.Archive.Tests;

/// <summary>Creates responses in the formats of Azure Blob Storage's REST API.</summary>
internal static class BlobResponses
{
    internal static readonly ContainerUrl Url = new("acme", "backups", "graft", "https://127.0.0.1:9/acme", null);

    internal static bool IsAccountRequest(HttpRequestMessage request) =>
        request.RequestUri!.Query.Contains("restype=account", StringComparison.Ordinal);

    /// <summary>Creates a service that reports a flat namespace, and passes all other requests on.</summary>
    internal static ScriptedStorage Flat(Func<HttpRequestMessage, HttpResponseMessage> respond) =>
        new(request => IsAccountRequest(request) ? Account(isHierarchical: false) : respond(request));

    internal static HttpResponseMessage Account(bool isHierarchical) =>
        new(HttpStatusCode.OK)
        {
            Headers =
            {
                { "x-ms-sku-name", "Standard_LRS" },
                { "x-ms-account-kind", "StorageV2" },
                { "x-ms-is-hns-enabled", isHierarchical ? "true" : "false" },
            },
        };

    internal static HttpResponseMessage Error(int status, string code, string detail = "") =>
        new((HttpStatusCode)status)
        {
            Headers = { { "x-ms-error-code", code } },
            Content = ScriptedStorage.Xml(
                $"<Error><Code>{code}</Code><Message>No.\nRequestId:1</Message>"
                    + $"<AuthenticationErrorDetail>{detail}</AuthenticationErrorDetail></Error>"
            ),
        };

    internal static HttpResponseMessage Created() =>
        new(HttpStatusCode.Created)
        {
            Headers = { { "ETag", "\"1\"" } },
            Content = new ByteArrayContent([]) { Headers = { LastModified = Sample.Noon } },
        };

    internal static HttpResponseMessage Page(string marker, params string[] blobs) =>
        new(HttpStatusCode.OK)
        {
            Content = ScriptedStorage.Xml(
                $"<EnumerationResults><Blobs>{string.Concat(blobs)}</Blobs><NextMarker>{marker}</NextMarker>"
                    + "</EnumerationResults>"
            ),
        };

    internal static string Blob(string name, string properties = "") =>
        $"<Blob><Name>graft/{name}</Name><Properties><Etag>0x1</Etag><Content-Length>7</Content-Length>{properties}"
        + "</Properties></Blob>";
}
