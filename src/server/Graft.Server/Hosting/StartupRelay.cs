using Graft.Network;
using Microsoft.AspNetCore.Http;

namespace Graft.Server;

/// <summary>Forwards the libSQL requests that reach a restarting node to a running member.</summary>
/// <remarks>
/// A request may belong to a transaction on another node, which would lose the write lock if the request waited here.
/// </remarks>
/// <param name="members">The members as of the node's last run, if it had one.</param>
/// <param name="gate">Admits requests.</param>
/// <param name="network">Opens connections.</param>
/// <param name="secrets">This node's cluster secret, if any.</param>
internal sealed class StartupRelay(MembersFile? members, RequestGate gate, INetwork network, SecretFile? secrets)
    : IDisposable
{
    private readonly NodeAddress[] _peers = [.. members?.Members.Skip(1).Select(static each => each.Address) ?? []];
    private readonly HranaForwarder _forwarder = new(members?.Cluster ?? "", network);

    /// <returns>False if this node must respond to the request itself.</returns>
    internal async ValueTask<bool> TryServeAsync(HttpContext context)
    {
        if (
            !gate.IsStarting()
            || !IsPostOfStream(context.Request)
            || !MayForward(context.Request)
            || !gate.TryEnter(out bool isLate)
        )
        {
            return false;
        }

        try
        {
            context.Request.Headers[HranaForwarder.HostLabelHeader] = gate.FindHostLabel(context.Request);
            using var body = new StreamContent(context.Request.Body);
            body.Headers.ContentLength = context.Request.ContentLength;
            return await _forwarder.ChooseAsync(_peers, NodeAuthenticator.PolicyOf(secrets)) is { } address
                && await _forwarder.TryForwardAsync(context, body, address, canRunHere: false);
        }
        catch (HranaException lost)
        {
            context.Response.StatusCode = lost.Status;
            await HttpText.WriteAsync(context, lost.Message);
            return true;
        }
        finally
        {
            gate.Leave(isLate);
        }
    }

    /// <summary>Returns whether a request is the upgrade of a driver whose <c>POST</c> could be forwarded.</summary>
    internal bool CanReplaceUpgrade(HttpRequest request) =>
        _peers.Length > 0
        && gate.IsStarting()
        && request is { Path.Value: DriverPaths.Frames, Headers.Upgrade.Count: > 0 }
        && MayForward(request);

    /// <summary>Rejects an upgrade with the only status after which a driver sends this node a <c>POST</c>.</summary>
    /// <remarks>After status 503, a driver that knows no other host would wait until this node has started.</remarks>
    internal static Task RequestPostAsync(HttpContext context)
    {
        context.Response.StatusCode = StatusCodes.Status426UpgradeRequired;
        return HttpText.WriteAsync(context, "this node is starting, and can forward only POST requests");
    }

    public void Dispose() => _forwarder.Dispose();

    private static bool IsPostOfStream(HttpRequest request) =>
        HttpMethods.IsPost(request.Method)
        && request.Path.Value
            is "/v2/pipeline"
                or "/v3/pipeline"
                or "/v3/cursor"
                or "/v3-protobuf/pipeline"
                or "/v3-protobuf/cursor"
                or "/v3-graft/pipeline"
                or "/v3-graft/cursor"
                or DriverPaths.Frames;

    // The other node authenticates the request, but sees neither the client's address, by which it throttles
    // passwords, nor the headers and parameters that are checked here.
    private bool MayForward(HttpRequest request) =>
        !request.QueryString.HasValue
        && !request.Headers.ContainsKey(HranaForwarder.ForwardedHeader)
        && request.Headers is { Origin.Count: 0, Cookie.Count: 0 }
        && (
            request.Headers.Authorization.Count == 0
            || request.Headers.Authorization.ToString().StartsWith("Bearer ", StringComparison.Ordinal)
        )
        && gate.ValidateHost(request.Host.Host, request.Host.Value ?? "", origin: "") is null
        && gate.ValidateSite(request.Headers, request.Path.Value ?? "") is null;
}
