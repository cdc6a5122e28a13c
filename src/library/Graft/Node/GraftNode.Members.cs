using Graft.Network;

namespace Graft;

/// <content>Membership changes of all groups.</content>
public sealed partial class GraftNode
{
    internal ClusterMembership Members { get; }

    /// <summary>Changes the members of all groups. Repeating a request is safe, and waits for the change.</summary>
    /// <remarks>
    /// Once the default group has the change, the cluster finishes it even if this node or any leader fails.
    /// </remarks>
    /// <param name="request">The change. Its expected index, if any, is that of the default group.</param>
    /// <param name="timeout">The timeout for the whole call, or zero for the default.</param>
    /// <param name="cancellation">Cancels the wait, but not the change.</param>
    /// <exception cref="RejectedException">No group was changed, for example because one refused.</exception>
    /// <exception cref="UnknownOutcomeException">The change isn't complete. Keep removed nodes running.</exception>
    public async Task<MembersChanged> ChangeMembersAsync(
        MembersRequest request,
        TimeSpan timeout = default,
        CancellationToken cancellation = default
    )
    {
        CallerContext.Leave();
        ArgumentNullException.ThrowIfNull(request);
        return await AuditEvent
            .InProcess(AuditEvent.Describe(DefaultGroup, request))
            .RunAsync(_runtime.Events, () => Members.ChangeAsync(request, timeout, cancellation));
    }
}
