using Graft.Network;

namespace Graft.Sqlite;

/// <summary>
/// Identifies the client whose command a node accepted. The sender is prefixed to the command in the log, so that every
/// node authorizes the command against the accounts at that log position (docs/internals/security.md, section 6).
/// </summary>
/// <param name="Kind">How the client authenticated.</param>
/// <param name="User">The account name; empty for <see cref="SenderKind.Anonymous"/>.</param>
/// <param name="CredentialId">The token's id, or the password's salt, which changes with the password.</param>
/// <param name="HasFullAccess">
/// Whether the accepting node believed that the account may read and write everything. If so, the command's statements
/// are not checked individually.
/// </param>
internal sealed record CommandSender(SenderKind Kind, string User, string CredentialId, bool HasFullAccess)
{
    /// <summary>A client that was accepted without credentials because the node knew of no accounts.</summary>
    internal static CommandSender Anonymous { get; } = new(SenderKind.Anonymous, "", "", HasFullAccess: true);

    /// <summary>Creates the sender for an account that authenticated with a password or a token.</summary>
    internal static CommandSender Of(string user, AccountRights rights, Login login, Verifier verifier) =>
        login.Kind == LoginKind.Token
            ? new CommandSender(SenderKind.Token, user, login.Name, rights.IsFull)
            : new CommandSender(SenderKind.Password, user, IdOf(verifier), rights.IsFull);

    /// <summary>Returns whether a command starts with a sender prefix, valid or not.</summary>
    internal static bool IsPresent(ReadOnlySpan<byte> command) =>
        command is [SqlFormat.Version, (byte)SqlCommandKind.Sender, ..];

    /// <summary>Returns the command without the sender prefix. Malformed input is returned unchanged.</summary>
    internal static ReadOnlyMemory<byte> Strip(ReadOnlyMemory<byte> command)
    {
        if (!IsPresent(command.Span))
        {
            return command;
        }

        try
        {
            // Every write passes through here several times, so don't decode the names.
            var reader = new SqlByteReader(command[2..]);
            if (reader.ReadNumber("the kind of a sender", 0, (long)SenderKind.Token) != (long)SenderKind.Anonymous)
            {
                reader.ReadBlob("the length of a name");
                reader.ReadBlob("the length of a credential id");
                reader.ReadNumber("the access level of a sender", 0, 1);
            }

            return reader.Rest;
        }
        catch (SqlFormatException)
        {
            return command;
        }
    }

    /// <summary>Splits a command for which <see cref="IsPresent"/> is true.</summary>
    /// <exception cref="SqlFormatException">The sender is malformed.</exception>
    internal static CommandSender Read(ReadOnlyMemory<byte> command, out ReadOnlyMemory<byte> inner)
    {
        var reader = new SqlByteReader(command[2..]);
        var kind = (SenderKind)reader.ReadNumber("the kind of a sender", 0, (long)SenderKind.Token);
        CommandSender sender =
            kind == SenderKind.Anonymous
                ? Anonymous
                : new CommandSender(
                    kind,
                    reader.ReadText("the length of a name"),
                    reader.ReadText("the length of a credential id"),
                    reader.ReadNumber("the access level of a sender", 0, 1) == 1
                );
        inner = reader.Rest;
        return sender;
    }

    /// <summary>Returns a copy of the command with this sender as a prefix.</summary>
    internal byte[] Wrap(ReadOnlySpan<byte> command)
    {
        using var writer = new SqlByteWriter();
        writer.Write(SqlFormat.Version);
        writer.Write((byte)SqlCommandKind.Sender);
        writer.WriteNumber((long)Kind);
        if (Kind != SenderKind.Anonymous)
        {
            writer.WriteText(User);
            writer.WriteText(CredentialId);
            writer.WriteNumber(HasFullAccess ? 1 : 0);
        }

        return [.. writer.Written, .. command];
    }

    /// <summary>Checks that the assumptions under which a node accepted the command still hold.</summary>
    /// <remarks>The result is replicated. Token expiry depends on a clock, so the accepting node checks it.</remarks>
    /// <param name="accounts">The accounts at the command's log position.</param>
    /// <param name="command">The command without the sender prefix.</param>
    /// <returns>The error message, or null if the command is authorized.</returns>
    internal string? Authorize(AccountList accounts, ReadOnlySpan<byte> command)
    {
        if (Kind == SenderKind.Anonymous)
        {
            return accounts.Accounts.IsEmpty
                ? null
                : "authentication required: the write was sent without credentials, but the cluster now has users";
        }

        if (!accounts.Accounts.TryGetValue(User, out Account? account))
        {
            return $"user {User} no longer exists";
        }

        if (Kind == SenderKind.Token && accounts.Tokens.GetValueOrDefault(CredentialId)?.User != User)
        {
            return $"the token {CredentialId} of {User} was revoked; use another token";
        }

        if (Kind == SenderKind.Password && (account.Password is not { } password || IdOf(password) != CredentialId))
        {
            return $"the password of {User} has changed; log in with the new password";
        }

        return SqlWire.IsForAdministrators(command) && !account.Rights.IsAdministrator
                ? $"{User} lacks the permission admin"
            : HasFullAccess && !account.Rights.IsFull
                ? $"{User} no longer has the permissions read and write for all tables; send the write again"
            : null;
    }

    private static string IdOf(Verifier password) => Convert.ToBase64String(password.Salt.Span);
}
