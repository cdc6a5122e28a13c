namespace Graft.Cli;

/// <summary>Formats exception messages for end users.</summary>
internal static class ExceptionText
{
    /// <summary>
    /// Returns the message without the trailing period and the parameter names that
    /// <see cref="ArgumentException.Message"/> appends.
    /// </summary>
    /// <param name="exception">The exception, whose message may quote the messages of inner exceptions.</param>
    internal static string Of(Exception exception)
    {
        string message = exception.Message;
        for (Exception? each = exception; each is not null; each = each.InnerException)
        {
            if (each is ArgumentException { ParamName: { Length: > 0 } name })
            {
                message = message.Replace($" (Parameter '{name}')", "", StringComparison.Ordinal);
            }
        }

        return message.TrimEnd('.');
    }
}
