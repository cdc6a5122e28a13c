using System.Collections.Immutable;
using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Serializes accounts, tokens and account changes for the log, the database and responses (docs/internals/security.md,
/// 3).
/// </summary>
internal static class AccountCodec
{
    private const byte Put = 1;
    private const byte Remove = 2;
    private const byte AddToken = 3;
    private const byte RevokeToken = 4;
    private const int TablesMax = 1000;

    // The permission backup is stored as an entry without access, under a name that no table permission has, because
    // those names are lowercase. Older nodes and clients would reject a new flag, but they keep this entry unchanged
    // and derive nothing from it.
    private const string BackupEntry = "*BACKUP*";

    internal static void Write(SqlByteWriter writer, AccountChange change)
    {
        writer.WriteNumber((long)change.Expected);
        switch (change)
        {
            case AccountChange.Put set:
                writer.Write(Put);
                Write(writer, new Account(set.Name, set.Rights, set.Password), isPublic: false);
                break;
            case AccountChange.Remove remove:
                writer.Write(Remove);
                writer.WriteText(remove.Name);
                break;
            case AccountChange.AddToken add:
                writer.Write(AddToken);
                Write(writer, add.Token, isPublic: false);
                break;
            case AccountChange.RevokeToken revoke:
                writer.Write(RevokeToken);
                writer.WriteText(revoke.Id);
                break;
        }
    }

    /// <exception cref="SqlFormatException">The data is malformed or of an unknown kind.</exception>
    internal static AccountChange ReadChange(ReadOnlyMemory<byte> body)
    {
        var reader = new SqlByteReader(body);
        ulong expected = (ulong)reader.ReadNumber("a revision", 0, long.MaxValue);
        AccountChange change;
        switch (reader.ReadByte("what is changed"))
        {
            case Put:
                Account account = ReadAccount(ref reader);
                change = new AccountChange.Put(expected, account.Name, account.Rights, account.Password);
                break;
            case Remove:
                change = new AccountChange.Remove(expected, ReadName(ref reader));
                break;
            case AddToken:
                change = new AccountChange.AddToken(expected, ReadToken(ref reader));
                break;
            case RevokeToken:
                change = new AccountChange.RevokeToken(expected, ReadName(ref reader));
                break;
            default:
                throw new SqlFormatException("Expected a change of accounts that this version knows.", isUnknown: true);
        }

        reader.ExpectEnd();
        return change;
    }

    internal static string ToText(Account account) => ToText(writer => Write(writer, account, isPublic: false));

    internal static string ToText(AccountToken token) => ToText(writer => Write(writer, token, isPublic: false));

    internal static Account AccountOf(string text)
    {
        var reader = new SqlByteReader(Convert.FromHexString(text));
        return ReadAccount(ref reader);
    }

    internal static AccountToken TokenOf(string text)
    {
        var reader = new SqlByteReader(Convert.FromHexString(text));
        return ReadToken(ref reader);
    }

    /// <summary>
    /// Encodes the list for clients, with verifiers redacted so that only their existence is visible.
    /// </summary>
    internal static byte[] Encode(AccountList list)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.WriteNumber((long)list.Revision);
        writer.WriteNumber(list.Accounts.Count);
        foreach (Account account in list.Accounts.Values)
        {
            Write(writer, account, isPublic: true);
        }

        writer.WriteNumber(list.Tokens.Count);
        foreach (AccountToken token in list.Tokens.Values)
        {
            Write(writer, token, isPublic: true);
        }

        return writer.Written.ToArray();
    }

    /// <exception cref="SqlFormatException">The data is malformed or of an unknown version.</exception>
    internal static AccountList Decode(ReadOnlyMemory<byte> bytes)
    {
        var reader = new SqlByteReader(bytes);
        if (reader.ReadByte("a list of accounts") != SqlFormat.Version)
        {
            throw new SqlFormatException("The account list has an unsupported format version.", isUnknown: true);
        }

        var list = AccountList.Empty with { Revision = (ulong)reader.ReadNumber("a revision", 0, long.MaxValue) };
        for (int left = reader.ReadCount("a count of accounts", 4); left > 0; left--)
        {
            Account account = ReadAccount(ref reader);
            list = list with { Accounts = list.Accounts.SetItem(account.Name, account) };
        }

        for (int left = reader.ReadCount("a count of tokens", 5); left > 0; left--)
        {
            AccountToken token = ReadToken(ref reader);
            list = list with { Tokens = list.Tokens.SetItem(token.Id, token) };
        }

        reader.ExpectEnd();
        return list;
    }

    private static string ToText(Action<SqlByteWriter> write)
    {
        using var writer = new SqlByteWriter();
        write(writer);
        return Convert.ToHexStringLower(writer.Written);
    }

    private static void Write(SqlByteWriter writer, Account account, bool isPublic)
    {
        writer.WriteText(account.Name);
        writer.Write((byte)((account.Rights.IsAdministrator ? 4 : 0) | (int)account.Rights.Everywhere));
        ImmutableSortedDictionary<string, TableAccess> tables = account.Rights.MayBackUp
            ? account.Rights.Tables.SetItem(BackupEntry, TableAccess.None)
            : account.Rights.Tables;
        writer.WriteNumber(tables.Count);
        foreach ((string table, TableAccess access) in tables)
        {
            writer.WriteText(table);
            writer.Write((byte)access);
        }

        Write(writer, account.Password, isPublic);
    }

    private static Account ReadAccount(ref SqlByteReader reader)
    {
        string name = ReadName(ref reader);
        int flags = reader.ReadByte("the rights of an account");
        ImmutableSortedDictionary<string, TableAccess>.Builder tables = AccountRights.None.Tables.ToBuilder();
        int left = reader.ReadCount("a count of tables", 2);
        if (flags > 7 || left > TablesMax)
        {
            throw new SqlFormatException($"Expected the rights of an account, for at most {TablesMax} tables.");
        }

        for (; left > 0; left--)
        {
            string table = reader.ReadText("the name of a table");
            tables[table] = (TableAccess)reader.ReadByte("what may be done with it") & TableAccess.Full;
        }

        bool mayBackUp = tables.Contains(new(BackupEntry, TableAccess.None)) && tables.Remove(BackupEntry);
        return new Account(
            name,
            new AccountRights((flags & 4) != 0, (TableAccess)flags & TableAccess.Full, tables.ToImmutable())
            {
                MayBackUp = mayBackUp,
            },
            ReadVerifier(ref reader)
        );
    }

    private static void Write(SqlByteWriter writer, AccountToken token, bool isPublic)
    {
        writer.WriteText(token.Id);
        writer.WriteText(token.User);
        writer.WriteText(token.Note);
        writer.WriteNumber(token.Expires?.ToUnixTimeSeconds() ?? 0);
        Write(writer, token.Secret, isPublic);
    }

    private static AccountToken ReadToken(ref SqlByteReader reader)
    {
        string id = ReadName(ref reader);
        string user = ReadName(ref reader);
        string note = reader.ReadText("the note on a token");
        long expires = reader.ReadNumber("when a token expires", 0, DateTimeOffset.MaxValue.ToUnixTimeSeconds());
        return new AccountToken(
            id,
            user,
            note,
            expires == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(expires),
            ReadVerifier(ref reader)
        );
    }

    // In the public form, a verifier has no salt and matches no password.
    private static void Write(SqlByteWriter writer, Verifier? verifier, bool isPublic)
    {
        writer.WriteNumber(verifier?.Iterations ?? 0);
        if (verifier is not null)
        {
            writer.WriteBlob(isPublic ? [] : verifier.Salt.Span);
            writer.WriteBlob(isPublic ? new byte[32] : verifier.ClientHash.Span);
            writer.WriteBlob(isPublic ? new byte[32] : verifier.ServerKey.Span);
        }
    }

    private static Verifier? ReadVerifier(ref SqlByteReader reader)
    {
        int iterations = (int)reader.ReadNumber("the iterations of a hash", 0, int.MaxValue);
        if (iterations == 0)
        {
            return null;
        }

        try
        {
            return new Verifier(
                reader.ReadBlob("a salt"),
                iterations,
                reader.ReadBlob("a hash"),
                reader.ReadBlob("a key")
            );
        }
        catch (ArgumentException exception)
        {
            throw new SqlFormatException(exception.Message);
        }
    }

    private static string ReadName(ref SqlByteReader reader)
    {
        ReadOnlyMemory<byte> name = reader.ReadBlob("a name");
        return !name.IsEmpty && name.Length <= Account.NameBytesMax && System.Text.Unicode.Utf8.IsValid(name.Span)
            ? System.Text.Encoding.UTF8.GetString(name.Span)
            : throw new SqlFormatException($"Expected a name of 1 to {Account.NameBytesMax} bytes of UTF-8.");
    }
}
