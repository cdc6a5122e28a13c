using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>A guard that knows the accounts and the administrative commands of its state machine.</summary>
internal interface IAuditingGuard : INodeGuard
{
    /// <summary>Returns the guard of the group that a client's call addresses. Precedes all other checks.</summary>
    /// <exception cref="RejectedException">The client must not reach that group.</exception>
    ValueTask<IAuditingGuard> ForCallAsync(
        Hello caller,
        GroupId group,
        ushort method,
        TimeSpan timeout,
        CancellationToken cancellationToken
    ) => new(this);

    /// <summary>Returns the account that a client is logged in to, or null.</summary>
    string? AccountOf(Hello caller);

    /// <summary>Returns whether a client may resolve the writes of other accounts.</summary>
    bool MayResolveAll(Hello caller);

    /// <summary>Returns the <see cref="AuditEvent.Action"/> of a command, or null for an ordinary write.</summary>
    string? DescribeForAudit(ReadOnlyMemory<byte> command);

    /// <summary>Returns the <see cref="AuditEvent.Action"/> of a <see cref="CallMethod.Databases"/> call.</summary>
    string? DescribeDatabaseCall(ReadOnlySpan<byte> body);

    /// <summary>Returns whether the state machine rejected an administrative command, given its result.</summary>
    bool IsRejection(ReadOnlyMemory<byte> result);
}
