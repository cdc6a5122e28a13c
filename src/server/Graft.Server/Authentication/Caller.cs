using Graft.Consensus;
using Graft.Network;
using Graft.Sqlite;

namespace Graft.Server;

/// <summary>The identity and permissions of a request's sender.</summary>
/// <param name="Name">The name used in error messages. For a user, the username.</param>
/// <param name="Rights">The caller's permissions.</param>
/// <param name="Login">The login that the caller presented, or null if none is required.</param>
/// <param name="ProvedBy">The verifier that authenticated the login.</param>
internal sealed record Caller(string Name, AccountRights Rights, Login? Login = null, Verifier? ProvedBy = null)
{
    /// <summary>
    /// An anonymous caller with full access, as when the secret file allows anonymous access. A node without a secret
    /// uses <see cref="Anonymous"/> instead.
    /// </summary>
    internal static Caller Anybody { get; } = new("anybody", AccountRights.None with { IsAdministrator = true });

    /// <summary>
    /// A client of a node that has no cluster secret and knows of no accounts, and so requires no authentication.
    /// </summary>
    internal static Caller Anonymous { get; } = Anybody with { GetSender = static () => CommandSender.Anonymous };

    /// <summary>
    /// A client of a node that has no cluster secret and cannot determine whether the cluster has accounts. Such a
    /// client may only read the node's status.
    /// </summary>
    internal static Caller Observer { get; } = Anonymous with { Rights = AccountRights.None };

    /// <summary>The named database that has the caller's account, and to which the caller is confined.</summary>
    internal GroupId? Database { get; init; }

    /// <summary>Whether the caller has an account of the default database, and uses a named database.</summary>
    internal bool IsExternal { get; private init; }

    /// <summary>Overrides <see cref="Sender"/>.</summary>
    internal Func<CommandSender?>? GetSender { get; init; }

    /// <summary>
    /// The identity whose permissions are checked when each write is applied, or null if access does not depend on
    /// accounts.
    /// </summary>
    internal CommandSender? Sender =>
        GetSender is not null ? GetSender()
        : AccountName is { } user ? CommandSender.Of(user, Rights, Login!, ProvedBy!)
        : null;

    /// <summary>
    /// The name of the account, or null if the caller has none in the selected database. A query that carries this
    /// name is authorized against the accounts as of execution, after the node has caught up.
    /// </summary>
    internal string? AccountName => !IsExternal && Login?.Kind is LoginKind.User or LoginKind.Token ? Name : null;

    /// <summary>
    /// The user whose permissions are checked for writes, or null if the caller has full access to the data.
    /// </summary>
    internal string? UserOfWrites => Rights.IsFull ? null : Name;

    /// <summary>The user whose permissions are checked for reads, or null if the caller may read everything.</summary>
    internal string? UserOfReads => Rights.MayReadAll ? null : Name;

    /// <summary>Returns how a named database sees this caller of the default database. Null means no access.</summary>
    /// <remarks>An account's name has no colon, so the named database's users can't be mistaken for this one.</remarks>
    internal Caller? AsExternal() =>
        !Rights.CoversCluster ? null
        : AccountName is null ? this
        : this with
        {
            Name = BackupAccounts.ExternalPrefix + Name,
            IsExternal = true,
            Rights = Rights.IsAdministrator ? Rights : BackupAccounts.ReadOnly,
        };

    /// <summary>Whether the other caller has the same login and is subject to the same permission checks.</summary>
    internal bool IsSameAs(Caller? other) =>
        other is not null
        && other.Login == Login
        && other.UserOfWrites == UserOfWrites
        && other.UserOfReads == UserOfReads;

    /// <summary>
    /// Whether the other caller is the same user with the same permission checks, possibly with a different login.
    /// </summary>
    internal bool IsUserOf(Caller other) =>
        other.Name == Name && other.UserOfWrites == UserOfWrites && other.UserOfReads == UserOfReads;

    /// <summary>Returns the permission that the caller lacks, or null if none is missing.</summary>
    internal string? Lacks(RequiredPermission needs) =>
        needs switch
        {
            RequiredPermission.Reading => Rights.MayReadAll || Rights.MaySomewhere(TableAccess.Read)
                ? null
                : "read (or read:TABLE for single tables)",
            RequiredPermission.Writing => Rights.MaySomewhere(TableAccess.Write)
                ? null
                : "write (or write:TABLE for single tables)",
            RequiredPermission.ReadingAll => Rights.MayReadAll ? null : "read",
            RequiredPermission.Everything => Rights.IsFull ? null
            : Rights.Everywhere.HasFlag(TableAccess.Read) ? "write"
            : "read",
            RequiredPermission.Backup => Rights.CoversCluster ? null : "admin or backup",
            RequiredPermission.Administrator => Rights.IsAdministrator ? null : "admin",
            _ => null,
        };
}
