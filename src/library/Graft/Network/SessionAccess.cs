using Graft.Network;

namespace Graft;

/// <summary>Restricts native clients to the sessions of their own account.</summary>
internal static class SessionAccess
{
    /// <summary>Checks the session of a client's write, or names the owner of the session that it opens.</summary>
    /// <returns>The options to submit the write with.</returns>
    /// <inheritdoc cref="WriteOrigin.DemandSession" path="/exception"/>
    internal static WriteOptions Admit(in WriteCall call, Hello caller, INodeGuard? guard, WriteOrigin origin)
    {
        WriteOptions options = call.Options;
        var accounts = guard as IAuditingGuard;
        string? account = accounts is null ? LoginOf(caller) : accounts.AccountOf(caller);
        if (call.Form == WriteForm.OpenSession)
        {
            return options with { Session = 0, Sequence = origin.OwnerOf(account) };
        }

        // A fence with AnsweredBelow would also discard the owner's results. An application's guard doesn't identify
        // administrators, so only callers without an account, such as the operator, count as such.
        bool isPermittedLookup =
            call is { Form: WriteForm.Fence, Options.AnsweredBelow: 0 }
            && (origin.MayResolve(options.Session, account) || (accounts?.MayResolveAll(caller) ?? (account is null)));
        if (!isPermittedLookup)
        {
            origin.DemandSession(options.Session, account);
        }

        return options;
    }

    private static string? LoginOf(Hello caller) =>
        caller is { ProvedBy: not null, Login: { Kind: not LoginKind.Secret } login } ? login.Name : null;
}
