namespace Graft.Sqlite;

/// <summary>
/// Stores the accounts as internal settings in the database. Accounts are included in snapshots, but not in backups or
/// loaded files.
/// </summary>
/// <remarks>
/// Accounts are written on the writer thread, in the batch's transaction. Any thread can read them as of the last
/// commit.
/// </remarks>
internal sealed class AccountStore
{
    private const string Users = "user ";
    private const string Tokens = "token ";
    private const string RevisionSetting = "accounts revision";
    private const int EachMax = 10_000;
    private const int NoteCharactersMax = 200;

    private AccountList? _current;

    internal AccountList Current => Volatile.Read(ref _current) ?? AccountList.Empty;

    /// <summary>Whether the accounts have been loaded since startup.</summary>
    internal bool IsRead => Volatile.Read(ref _current) is not null;

    /// <summary>Forgets the accounts, because the current ones could not be loaded.</summary>
    internal void Forget() => Volatile.Write(ref _current, null);

    /// <summary>Loads the committed accounts.</summary>
    internal void Read(SqliteConnection connection)
    {
        AccountList list = AccountList.Empty;
        using (
            SqliteStatement rows = connection.Prepare(
                $"SELECT name, value FROM _graft_setting WHERE name='{RevisionSetting}' OR name GLOB '{Users}*' OR "
                    + $"name GLOB '{Tokens}*'"
            )
        )
        {
            while (rows.StepOrThrow())
            {
                list = With(
                    list,
                    System.Text.Encoding.UTF8.GetString(rows.Bytes(0)),
                    System.Text.Encoding.UTF8.GetString(rows.Bytes(1))
                );
            }
        }

        Volatile.Write(ref _current, list);
    }

    /// <summary>Adds an account that has no password and no permissions to a database without accounts.</summary>
    /// <param name="connection">The database.</param>
    /// <param name="name">The account's name, which needs no quoting in SQL.</param>
    internal static void WriteLocked(SqliteConnection connection, string name) =>
        connection.Execute(
            $"INSERT INTO _graft_setting(name, value) VALUES('{Users}{name}', "
                + $"'{AccountCodec.ToText(new Account(name, AccountRights.None, null))}')"
        );

    /// <summary>Applies a change in the open transaction.</summary>
    /// <returns>The reason for rejecting the change, which is the same on every node; null on success.</returns>
    internal string? Apply(WriterSession session, AccountChange change, in AppliedAt at)
    {
        AccountList list = Current;
        if (Refuse(list, change, session.Errors) is { } reason)
        {
            return reason;
        }

        // Overwrite freed space so that an old password cannot be recovered from the file.
        string before = session.Connection.Scalar("PRAGMA secure_delete") ?? "0";
        session.Connection.Execute("PRAGMA secure_delete=ON");
        WriteChange(session, list, change);
        session.SetSetting(RevisionSetting, (long)at.Index.Value);
        session.Connection.Execute($"PRAGMA secure_delete={before}");
        return null;
    }

    private static AccountList With(AccountList list, string name, string value)
    {
        if (name.StartsWith(Users, StringComparison.Ordinal))
        {
            Account account = AccountCodec.AccountOf(value);
            return list with { Accounts = list.Accounts.SetItem(account.Name, account) };
        }

        if (name.StartsWith(Tokens, StringComparison.Ordinal))
        {
            AccountToken token = AccountCodec.TokenOf(value);
            return list with { Tokens = list.Tokens.SetItem(token.Id, token) };
        }

        return list with
        {
            Revision = ulong.Parse(value, System.Globalization.CultureInfo.InvariantCulture),
        };
    }

    private static string? Refuse(AccountList list, AccountChange change, SqlErrors errors) =>
        change switch
        {
            _ when change.Expected != list.Revision => errors.AccountsChanged,
            AccountChange.Put set when list.Accounts.Count >= EachMax && !list.Accounts.ContainsKey(set.Name) =>
                errors.TooManyUsers(EachMax),
            AccountChange.Remove remove when !list.Accounts.ContainsKey(remove.Name) => errors.NoSuchUser(remove.Name),
            AccountChange.AddToken add when !list.Accounts.ContainsKey(add.Token.User) => errors.NoSuchUser(
                add.Token.User
            ),
            AccountChange.AddToken add when list.Tokens.ContainsKey(add.Token.Id) => errors.TokenExists(add.Token.Id),
            AccountChange.AddToken add when add.Token.Secret is null || add.Token.Note.Length > NoteCharactersMax =>
                errors.InvalidToken(NoteCharactersMax),
            AccountChange.AddToken when list.Tokens.Count >= EachMax => errors.TooManyTokens(EachMax),
            AccountChange.RevokeToken revoke when !list.Tokens.ContainsKey(revoke.Id) => errors.NoSuchToken(revoke.Id),
            _ => null,
        };

    private static void WriteChange(WriterSession session, AccountList list, AccountChange change)
    {
        switch (change)
        {
            case AccountChange.Put set:
                var account = new Account(
                    set.Name,
                    set.Rights,
                    set.Password ?? list.Accounts.GetValueOrDefault(set.Name)?.Password
                );
                session.SetSetting(Users + set.Name, AccountCodec.ToText(account));
                break;
            case AccountChange.Remove remove:
                session.DeleteSetting(Users + remove.Name);
                foreach (AccountToken token in list.Tokens.Values.Where(token => token.User == remove.Name))
                {
                    session.DeleteSetting(Tokens + token.Id);
                }

                break;
            case AccountChange.AddToken add:
                session.SetSetting(Tokens + add.Token.Id, AccountCodec.ToText(add.Token));
                break;
            case AccountChange.RevokeToken revoke:
                session.DeleteSetting(Tokens + revoke.Id);
                break;
        }
    }
}
