using System.Globalization;

namespace Graft.Run.Supervisor;

/// <summary>The identity that <c>graft run --run-as</c> assumes.</summary>
/// <param name="Name">The user's name, or the user id if the user has no account.</param>
/// <param name="User">The user id.</param>
/// <param name="Group">The primary group.</param>
/// <param name="Groups">The supplementary groups.</param>
/// <param name="Home">The home directory.</param>
internal sealed record UserAccount(string Name, uint User, uint Group, uint[] Groups, string Home)
{
    /// <summary>Whether the group was specified, and isn't just the user's default.</summary>
    internal bool HasExplicitGroup { get; init; }

    /// <summary>Resolves <c>USER[:GROUP]</c> with this machine's account files.</summary>
    /// <exception cref="FormatException">The text is invalid, or names an unknown user or group.</exception>
    internal static UserAccount Find(string text) => Find(text, ReadLines("/etc/passwd"), ReadLines("/etc/group"));

    /// <inheritdoc cref="Find(string)"/>
    internal static UserAccount Find(string text, string[] passwdLines, string[] groupLines)
    {
        string[] parts = text.Split(':');
        if (parts.Length > 2 || parts.Contains("", StringComparer.Ordinal))
        {
            throw new FormatException($"invalid value '{text}'. Expected USER[:GROUP], such as www-data or 1000:1000.");
        }

        // The formats are name:password:uid:gid:comment:home:shell and name:password:gid:members.
        string[][] users = [.. Split(passwdLines, fieldsMin: 6).Where(static user => ParseId(user[3]) is not null)];
        string[][] groups = Split(groupLines, fieldsMin: 4);
        uint user = FindId(parts[0], users, "user", "/etc/passwd");
        string[]? account = Array.Find(users, each => each[0] == parts[0])
            ?? Array.Find(users, each => ParseId(each[2]) == user);
        string name = account?[0] ?? parts[0];
        string home = account?[5] is { Length: > 0 } directory ? directory : "/";
        if (parts is [_, var groupText])
        {
            uint chosen = FindId(groupText, groups, "group", "/etc/group");
            return new UserAccount(name, user, chosen, [chosen], home) { HasExplicitGroup = true };
        }

        // A user without an account gets the group with the same number, and never root's group.
        uint group = account is null ? user : ParseId(account[3]).GetValueOrDefault();
        IEnumerable<uint> memberships = groups
            .Where(each => each[3].Split(',').Contains(name, StringComparer.Ordinal))
            .Select(static each => ParseId(each[2]).GetValueOrDefault());
        return new UserAccount(name, user, group, [.. memberships.Prepend(group).Distinct()], home);
    }

    // A minimal container image may have no account files.
    private static string[] ReadLines(string path) => File.Exists(path) ? File.ReadAllLines(path) : [];

    private static string[][] Split(string[] lines, int fieldsMin) =>
        [
            .. lines
                .Select(static line => line.Split(':'))
                .Where(fields => fields.Length >= fieldsMin && ParseId(fields[2]) is not null),
        ];

    private static uint FindId(string text, string[][] entries, string kind, string file) =>
        ParseId(Array.Find(entries, each => each[0] == text)?[2] ?? text)
        ?? throw new FormatException($"{kind} '{text}' is not in {file}. Create the {kind}, or use a numeric ID.");

    // The highest value means "unchanged" to setresuid.
    private static uint? ParseId(string text) =>
        uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint id) && id != uint.MaxValue
            ? id
            : null;
}
