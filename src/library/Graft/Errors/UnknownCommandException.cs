namespace Graft;

/// <summary>
/// Thrown for a committed command that the proposing application could deserialize but this one cannot.
/// </summary>
internal sealed class UnknownCommandException(string message) : Exception(message)
{
    /// <summary>Creates the exception for a JSON command.</summary>
    internal UnknownCommandException(Type type, string? reason)
        : this(
            $"The application on this node cannot fully deserialize the command as {type.Name}, although the "
                + "application that proposed the command could. "
                + $"{reason ?? "Its type is unknown."} "
                + "If a newer version proposed the command, upgrade the application on this node. After a rollback, "
                + $"roll forward, because a command has used what the newer version added. If {type.Name} was "
                + "changed, it must still be able to read old commands: use [JsonPropertyName] to keep the old name of "
                + "a member, give each new property a constant default, keep the discriminator of each derived type, "
                + "and declare a removed property with [GraftRemoved] (see 'graft help versioning')."
        ) { }
}
