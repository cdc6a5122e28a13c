using System.Text.RegularExpressions;

namespace Graft;

/// <summary>Finds shell and template syntax in a configured location that Graft would create.</summary>
/// <remarks>
/// Expanding the syntax is unsafe. An earlier release took it literally, so a node's data may be at the literal path,
/// and the node would start with an empty directory.
/// </remarks>
internal static partial class LiteralPath
{
    /// <summary>Returns why the path doesn't mean what it appears to, and what to do, or null if it does.</summary>
    /// <param name="path">A path, or a URL without secrets.</param>
    /// <param name="home">The user's home directory, if it is known.</param>
    /// <param name="allowsVariables">Whether a shell has already expanded variables, so that a $ is intended.</param>
    internal static string? FindProblem(string path, string? home, bool allowsVariables = false)
    {
        if (path.Any(static each => char.IsControl(each) || each == '\uFFFD'))
        {
            return "the path contains a control character or invalid UTF-8; check for a line break, or a backslash "
                + "in double quotes";
        }

        string? cause = path switch
        {
            ['~', .. var rest] => "'~' isn't expanded"
                + (home is { Length: > 0 } && rest is "" or ['/' or '\\', ..] ? $" to give {home}{rest}" : ""),
            ['"' or '\'' or '“' or '‘', ..] => "quotes aren't removed",
            _ when path != path.Trim() => "surrounding spaces aren't removed",
            _ when !allowsVariables && Variable().IsMatch(path) => "variables aren't expanded",
            _ => null,
        };
        return cause is null
            ? null
            : $"{cause}, so the value means "
                + (path.Contains("://", StringComparison.Ordinal) ? path : Path.GetFullPath(path))
                + "; write out the location that you mean, and move any existing data there";
    }

    // $NAME, ${NAME}, $(NAME), {{ NAME }}, and %NAME% outside a URL.
    [GeneratedRegex(@"\$[A-Za-z_{(]|\{\{|(?<!://.*)%[A-Za-z_]\w+%", RegexOptions.None, matchTimeoutMilliseconds: -1)]
    private static partial Regex Variable();
}
