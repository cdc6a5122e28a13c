namespace Graft.Sqlite;

/// <content>Authorizes the sender of a command at the command's log position.</content>
internal sealed partial class BatchTransaction
{
    /// <summary>Removes the sender prefix from a command and authorizes the sender.</summary>
    /// <returns>The result that rejects the command, or null if the command may be applied.</returns>
    private byte[]? AuthorizeSender(ref ReadOnlyMemory<byte> command)
    {
        if (!session.Rules.AuthorizesSenders || !CommandSender.IsPresent(command.Span))
        {
            return null;
        }

        CommandSender sender;
        try
        {
            sender = CommandSender.Read(command, out command);
        }
        catch (SqlFormatException exception)
        {
            return _executor.RefuseUnread(exception.Message);
        }

        if (sender.Authorize(accounts.Current, command.Span) is not { } error)
        {
            return null;
        }

        // An account with limited access only receives results that are tagged with its name.
        byte[] answer = _executor.RefuseUnread(error, ResultCode.Authorization);
        return sender.HasFullAccess ? answer : SqlAnswerCodec.WithOwner(sender.User, answer);
    }
}
