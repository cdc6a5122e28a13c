namespace Graft;

/// <summary>
/// Thrown for a committed command that the proposing application could deserialize but this one cannot.
/// </summary>
internal sealed class UnknownCommandException(Type type, string? why)
    : Exception(
        $"This node's program can't read the command there as a whole {type.Name}, and the one that proposed it could. "
            + $"{why ?? "Its type is unknown."} If a newer program proposed it, update the program of this node. "
            + $"If {type.Name} was changed, have it read its old commands too: [JsonPropertyName] keeps the old name of a "
            + "member, a new parameter needs a default value, and a derived type keeps its discriminator "
            + "('graft help library')."
    );
