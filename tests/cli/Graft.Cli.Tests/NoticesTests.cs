using System.Text.Json;
using Graft.Testing;

namespace Graft.Cli.Tests;

/// <summary>The packages of the command ship THIRD-PARTY-NOTICES.txt, which must cover every dependency.</summary>
public sealed class NoticesTests
{
    [Fact]
    public void Every_package_that_the_command_depends_on_has_a_notice()
    {
        string notices = File.ReadAllText(Path.Join(SourceTree.Root, "THIRD-PARTY-NOTICES.txt"));
        string[] names = notices.Split([',', ' ', '\n']);
        using var dependencies = JsonDocument.Parse(
            File.ReadAllText(Path.Join(AppContext.BaseDirectory, "Graft.Cli.deps.json"))
        );

        string[] packages =
        [
            .. from library in dependencies.RootElement.GetProperty("libraries").EnumerateObject()
            where library.Value.GetProperty("type").ValueEquals("package")
            select library.Name.Split('/')[0],
        ];

        Assert.Contains("YamlDotNet", packages);
        Assert.DoesNotContain(packages, package =>
            !names.Any(name => $"{package}.".StartsWith($"{name}.", StringComparison.Ordinal))
        );
    }
}
