namespace Graft.Sqlite;

/// <summary>
/// The user and address that a query runs for. A node shares read connections fairly among principals.
/// </summary>
/// <param name="User">The user. All unauthenticated clients share one name.</param>
/// <param name="Place">The client's address or address prefix.</param>
internal readonly record struct QueryPrincipal(string User, string Place)
{
    /// <summary>The principal of this process's own queries.</summary>
    internal static QueryPrincipal Own { get; } = new("", "");
}
