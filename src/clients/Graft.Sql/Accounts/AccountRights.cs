using System.Collections.Immutable;

namespace Graft.Sqlite;

/// <summary>
/// An account's permissions: administration, and read or write access to all tables or to specific ones.
/// </summary>
/// <param name="IsAdministrator">
/// Whether the account may do everything, including changing membership, leadership and accounts.
/// </param>
/// <param name="Everywhere">The account's access to all tables, including those created later.</param>
/// <param name="Tables">
/// The account's additional access to specific tables, by name. ASCII letters in the names are lowercase, matching how
/// SQLite compares them.
/// </param>
public sealed record AccountRights(
    bool IsAdministrator,
    TableAccess Everywhere,
    ImmutableSortedDictionary<string, TableAccess> Tables
)
{
    private const string Administrator = "admin";
    private const string Backup = "backup";
    private const string Reading = "read";
    private const string Writing = "write";

    /// <summary>No permissions. Such an account can still log in and view the cluster's status.</summary>
    public static AccountRights None { get; } =
        new(false, TableAccess.None, ImmutableSortedDictionary.Create<string, TableAccess>(StringComparer.Ordinal));

    /// <summary>
    /// Whether the account has the permission <c>backup</c>: it may list, query and back up all databases of the
    /// cluster. This grants nothing within a write. Nodes of 0.5.0 and earlier ignore the permission.
    /// </summary>
    internal bool MayBackUp { get; init; }

    /// <summary>Whether a permission extends to other databases, which only the default database may grant.</summary>
    internal bool CoversCluster => IsAdministrator || MayBackUp;

    /// <summary>
    /// Whether the account may read and write all data and change the schema, so that its statements need no permission
    /// checks.
    /// </summary>
    public bool IsFull => IsAdministrator || Everywhere == TableAccess.Full;

    /// <summary>Whether the account may read all data, so that its queries need no permission checks.</summary>
    /// <remarks>A replicated decision must use <see cref="May"/> instead, which is the same in all releases.</remarks>
    internal bool MayReadAll => CoversCluster || Everywhere.HasFlag(TableAccess.Read);

    /// <summary>Whether the account may see the SQL text of schema objects, which can name other tables.</summary>
    internal bool MayReadSchema => MayReadAll || May(TableAccess.Read, "sqlite_master");

    /// <summary>
    /// The names of the permissions, such as <c>admin</c>, <c>read</c>, <c>write</c> or <c>read:orders</c>.
    /// </summary>
    public IEnumerable<string> Names
    {
        get
        {
            if (IsAdministrator)
            {
                yield return Administrator;
            }

            if (MayBackUp)
            {
                yield return Backup;
            }

            foreach (
                (string end, TableAccess access) in Tables
                    .Select(static pair => ($":{pair.Key}", pair.Value))
                    .Prepend(("", Everywhere))
            )
            {
                if (access.HasFlag(TableAccess.Read))
                {
                    yield return Reading + end;
                }

                if (access.HasFlag(TableAccess.Write))
                {
                    yield return Writing + end;
                }
            }
        }
    }

    /// <summary>Returns whether the account has the given access to a table.</summary>
    public bool May(TableAccess access, string table) =>
        IsAdministrator || ((Everywhere | Tables.GetValueOrDefault(NameText.Fold(table))) & access) == access;

    /// <summary>Returns whether the account has the given access to at least one table.</summary>
    public bool MaySomewhere(TableAccess access) =>
        IsAdministrator || Everywhere.HasFlag(access) || Tables.Values.Any(each => each.HasFlag(access));

    /// <summary>Returns a copy with one permission granted or revoked.</summary>
    /// <param name="permission">The permission's name, as in <see cref="Names"/>.</param>
    /// <param name="isGranted">
    /// True to grant, false to revoke. Revoking access to one table has no effect while it is granted for all tables.
    /// </param>
    /// <returns>The new permissions, or null if the name isn't a valid permission.</returns>
    public AccountRights? Change(string permission, bool isGranted)
    {
        ArgumentNullException.ThrowIfNull(permission);
        if (permission == Administrator)
        {
            return this with { IsAdministrator = isGranted };
        }

        if (permission == Backup)
        {
            return this with { MayBackUp = isGranted };
        }

        int colon = permission.IndexOf(':', StringComparison.Ordinal);
        string verb = colon < 0 ? permission : permission[..colon];
        TableAccess access =
            verb == Reading ? TableAccess.Read
            : verb == Writing ? TableAccess.Write
            : TableAccess.None;
        if (access == TableAccess.None || colon == permission.Length - 1)
        {
            return null;
        }

        if (colon < 0)
        {
            return this with { Everywhere = Changed(Everywhere) };
        }

        string table = NameText.Fold(permission[(colon + 1)..]);
        TableAccess after = Changed(Tables.GetValueOrDefault(table));
        return this with { Tables = after == TableAccess.None ? Tables.Remove(table) : Tables.SetItem(table, after) };

        TableAccess Changed(TableAccess before) => isGranted ? before | access : before & ~access;
    }

    public override string ToString() => string.Join(", ", Names);
}
