using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Primitives;
using Yarp.ReverseProxy.Forwarder;

namespace Graft.Run;

/// <summary>
/// Prepares a client's request for the application: unchanged, except for the headers that identify the client.
/// </summary>
/// <param name="proxies">The proxies whose forwarding headers are trusted.</param>
internal sealed class ForwardedRequest(TrustedProxies proxies) : HttpTransformer
{
    /// <summary>
    /// The destination prefix. The host name is never resolved, because <see cref="IAppLocator"/> opens the
    /// connections.
    /// </summary>
    internal const string Prefix = "http://program";

    private const string Standard = "Forwarded";
    private const string For = "X-Forwarded-For";
    private const string Proto = "X-Forwarded-Proto";
    private const string Host = "X-Forwarded-Host";

    private static readonly string[] Usual = [For, Proto, Host];

    private static readonly UriCreationOptions RawUriOptions = new()
    {
        DangerousDisablePathAndQueryCanonicalization = true,
    };

    public override async ValueTask TransformRequestAsync(
        HttpContext httpContext,
        HttpRequestMessage proxyRequest,
        string destinationPrefix,
        CancellationToken cancellationToken
    )
    {
        IPAddress? caller = Unmap(httpContext.Connection.RemoteIpAddress);
        bool isProxy = proxies.Contains(caller);
        IHeaderDictionary headers = httpContext.Request.Headers;
        foreach (string name in headers.Keys.Where(IsForwardingHeader).ToArray())
        {
            // Proxies never write header names with "_", so such a header was passed through from an untrusted client.
            if (!isProxy || name.Contains('_', StringComparison.Ordinal))
            {
                headers.Remove(name);
            }
        }

        AddForwardingHeaders(caller, httpContext.Request);
        await base.TransformRequestAsync(httpContext, proxyRequest, destinationPrefix, cancellationToken);
        string target = httpContext.Features.Get<IHttpRequestFeature>()?.RawTarget ?? "";
        if (target.StartsWith('/') && Uri.TryCreate(Prefix + target, RawUriOptions, out Uri? whole))
        {
            // Use the raw target. Otherwise "%2F" and ".." would be normalized before they reach the application.
            proxyRequest.RequestUri = whole;
        }
    }

    /// <summary>Converts an IPv4-mapped IPv6 address, as reported by a dual-stack socket, to IPv4.</summary>
    internal static IPAddress? Unmap(IPAddress? address) =>
        address is { IsIPv4MappedToIPv6: true } ? address.MapToIPv4() : address;

    /// <summary>Returns whether the request carries <c>X-Forwarded-Proto</c>, as requests from a proxy do.</summary>
    internal static bool HasForwardedProto(HttpRequest request) => request.Headers.ContainsKey(Proto);

    // Keeps the forwarding headers of a trusted proxy and adds those that are missing.
    private static void AddForwardingHeaders(IPAddress? caller, HttpRequest request)
    {
        IHeaderDictionary headers = request.Headers;
        if (headers.TryGetValue(Standard, out StringValues forwarded) && !Usual.Any(headers.ContainsKey))
        {
            // An IPv6 address must be bracketed and quoted (RFC 7239, section 6).
            string node = caller?.AddressFamily == AddressFamily.InterNetworkV6 ? $"\"[{caller}]\"" : $"{caller}";
            headers[Standard] = $"{forwarded}, for={node}";
            return;
        }

        // The proxy uses X-Forwarded-*, so a Forwarded header may come from an untrusted client. Remove that header,
        // because Ruby's Rack prefers Forwarded to X-Forwarded-*.
        headers.Remove(Standard);
        headers[For] = string.Join(
            ", ",
            headers[For].Append(caller?.ToString()).Where(static each => !string.IsNullOrEmpty(each))
        );
        headers.TryAdd(Proto, request.Scheme);
        if (request.Host.HasValue)
        {
            headers.TryAdd(Host, request.Host.Value);
        }
    }

    // These headers would let a client impersonate another. Many applications treat "_" in a header name as "-".
    private static bool IsForwardingHeader(string name)
    {
        string plain = name.Replace('_', '-');
        return plain.StartsWith("X-Forwarded-", StringComparison.OrdinalIgnoreCase)
            || plain.Equals("Forwarded", StringComparison.OrdinalIgnoreCase)
            || plain.Equals("X-Real-IP", StringComparison.OrdinalIgnoreCase);
    }
}
