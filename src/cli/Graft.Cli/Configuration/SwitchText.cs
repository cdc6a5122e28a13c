namespace Graft.Cli;

/// <summary>Parses Boolean settings: 1, 0 and the words of https://yaml.org/type/bool.html, in any case.</summary>
internal static class SwitchText
{
    /// <returns>Null if the value is not a recognized Boolean.</returns>
    internal static bool? TryRead(string? text) =>
        text?.Trim().ToUpperInvariant() switch
        {
            "1" or "TRUE" or "YES" or "Y" or "ON" => true,
            null or "" or "0" or "FALSE" or "NO" or "N" or "OFF" => false,
            _ => null,
        };

    /// <summary>Normalizes a Boolean to the form that settings use: <c>1</c> or <c>0</c>.</summary>
    /// <exception cref="FailureException">
    /// The value is not recognized. Treating an unknown value as "off" could leave a node unprotected.
    /// </exception>
    internal static string Read(string text, string source) =>
        TryRead(text) switch
        {
            true => "1",
            false => "0",
            null => throw Failure.Usage($"{source}: expected true or false, found '{text}'"),
        };
}
