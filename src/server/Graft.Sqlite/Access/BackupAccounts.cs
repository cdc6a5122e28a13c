namespace Graft.Sqlite;

/// <summary>How a database sees an account that has the permission <c>backup</c>.</summary>
internal static class BackupAccounts
{
    /// <summary>Precedes the name of a user of the default database in a named database.</summary>
    internal const string ExternalPrefix = "default:";

    /// <summary>The rights in a named database, where the account's other permissions don't apply.</summary>
    internal static AccountRights ReadOnly { get; } =
        AccountRights.None with
        {
            MayBackUp = true,
            Everywhere = TableAccess.Read,
        };

    /// <summary>Returns the account whose rights apply to an interactive transaction; null if there is none.</summary>
    /// <remarks>
    /// The permission applies only if the account can't write, because a commit is authorized without it. An external
    /// user always has the permission: only administrators are admitted without it, and their requests name no user.
    /// </remarks>
    internal static Account? ForTransaction(AccountList accounts, string user)
    {
        Account? account = accounts.Accounts.GetValueOrDefault(user);
        bool onlyBacksUp = account is null
            ? user.StartsWith(ExternalPrefix, StringComparison.Ordinal)
            : account.Rights.MayBackUp && !account.Rights.MaySomewhere(TableAccess.Write);
        return onlyBacksUp ? new Account(user, ReadOnly, Password: null) : account;
    }
}
