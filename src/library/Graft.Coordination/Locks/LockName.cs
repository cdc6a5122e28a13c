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
                $"The name must be at most {LockLimits.NameLengthMax} characters long, but '{name[..32]}…' has "
                    + $"{name.Length}. Use a hash of the name instead.",
                argument
            );
        }

        // UTF-8 can't encode a lone surrogate. Each one would become the same replacement character, so distinct names
        // would collide.
        for (int i = 0; i < name.Length; i++)
        {
            if (char.IsSurrogatePair(name, i))
            {
                i++;
            }
            else if (char.IsSurrogate(name[i]))
            {
                throw new ArgumentException(
                    $"The name must be valid UTF-16, but has an unpaired surrogate at index {i}.",
                    argument
                );
            }
        }
    }
}
