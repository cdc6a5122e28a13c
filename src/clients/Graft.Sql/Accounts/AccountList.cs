using System.Collections.Immutable;

namespace Graft.Sqlite;

/// <summary>All accounts and tokens, as of one log entry.</summary>
/// <param name="Revision">
/// The log index of the last change, or 0 before the first. Each change specifies the revision it expects.
/// </param>
/// <param name="Accounts">The accounts, by name.</param>
/// <param name="Tokens">The tokens, by id.</param>
public sealed record AccountList(
    ulong Revision,
    ImmutableSortedDictionary<string, Account> Accounts,
    ImmutableSortedDictionary<string, AccountToken> Tokens
)
{
    /// <summary>A list with no accounts or tokens.</summary>
    public static AccountList Empty { get; } =
        new(
            0,
            ImmutableSortedDictionary.Create<string, Account>(StringComparer.Ordinal),
            ImmutableSortedDictionary.Create<string, AccountToken>(StringComparer.Ordinal)
        );
}
