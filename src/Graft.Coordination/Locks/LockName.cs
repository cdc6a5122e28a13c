namespace Graft.Coordination;

/// <summary>Validates lock names.</summary>
internal static class LockName
{
    /// <exception cref="ArgumentException">The name is invalid. The message gives the reason.</exception>
    internal static void Check(string name, string argument)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, argument);
        if (name.Length > LockLimits.NameLengthMax)
        {
            throw new ArgumentException(
                $"The name has {name.Length} characters, and up to {LockLimits.NameLengthMax} are possible: "
                    + $"'{name[..32]}…'. Use a hash of it.",
                argument
            );
        }

        // UTF-8 can't encode a lone surrogate. All would become the same replacement character, so distinct names would
        // collide.
        for (int i = 0; i < name.Length; i++)
        {
            if (char.IsSurrogatePair(name, i))
            {
                i++;
            }
            else if (char.IsSurrogate(name[i]))
            {
                throw new ArgumentException(
                    $"The name has half of a surrogate pair at {i}, and so is no text.",
                    argument
                );
            }
        }
    }
}
