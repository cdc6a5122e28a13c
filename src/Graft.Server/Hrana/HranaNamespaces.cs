using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>
/// Rejects requests that select a libSQL namespace other than the default one. A cluster has one database, so ignoring
/// the selection would let tenants read and change each other's data.
/// </summary>
/// <remarks>
/// libSQL's server reads the namespace from two headers and from the path (<c>libsql-server/src/http/user/</c>,
/// <c>db_factory.rs</c> and <c>mod.rs</c>). That server also uses the first label of the host name, which cannot be
/// distinguished from an ordinary host name and is therefore not checked here.
/// </remarks>
internal static class HranaNamespaces
{
    private const string Default = "default";
    private const string Header = "x-namespace";
    private const string PathPrefix = "/dev/";

    // Binary gRPC metadata is base64, with or without padding.
    private const string BinaryHeader = "x-namespace-bin";
    private const string DefaultInBase64 = "ZGVmYXVsdA";

    /// <summary>Returns the part of the request that selects another namespace, or null if there is none.</summary>
    internal static string? FindSelector(HttpRequest request)
    {
        // These calls derive a namespace from the host name. They always fail, with an error that the client can read.
        string path = request.Path.Value ?? "";
        if (
            path.StartsWith(EmbeddedReplicas.CallPrefix, StringComparison.Ordinal) && HttpMethods.IsPost(request.Method)
        )
        {
            return null;
        }

        foreach (string? value in request.Headers[Header])
        {
            if (value != Default)
            {
                return $"the header {Header}";
            }
        }

        foreach (string? value in request.Headers[BinaryHeader])
        {
            if (value is not (DefaultInBase64 or DefaultInBase64 + "=="))
            {
                return $"the header {BinaryHeader}";
            }
        }

        bool isInPath =
            path.StartsWith(PathPrefix, StringComparison.Ordinal)
            && path[PathPrefix.Length..].Split('/', 2)[0] is not (Default or "");
        return isInPath ? $"the path {PathPrefix}NAMESPACE" : null;
    }

    /// <summary>Sends the error, with the status that libSQL's server uses for an unknown namespace.</summary>
    /// <param name="exchange">The request.</param>
    /// <param name="selector">The result of <see cref="FindSelector"/>.</param>
    internal static Task RejectAsync(RequestContext exchange, string selector)
    {
        Failures.EndConnection(exchange.Http);
        return HranaHttp.RefuseAsync(
            exchange,
            new HranaException(
                "NAMESPACE_NOT_FOUND",
                $"{selector} selects a namespace other than '{Default}', but a Graft cluster has only one database; "
                    + "run a separate cluster for each namespace, and connect without a namespace"
            )
            {
                Status = StatusCodes.Status404NotFound,
            }
        );
    }
}
