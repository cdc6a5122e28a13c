using Graft.Testing;

namespace Graft.Run.Tests;

public sealed class DatabaseClaimsTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("graft-claims-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_path_is_claimed_until_the_claim_is_disposed_even_before_its_directory_exists(bool isNetwork)
    {
        using (Claim(isNetwork, "data/app.db"))
        {
            AssertRefused(isNetwork, "data/app.db");
            Directory.CreateDirectory(PathOf("data"));
            AssertRefused(isNetwork, "data/app.db");
        }

        using DatabaseClaims successor = Claim(isNetwork, "data/app.db");
        Assert.Equal(
            isNetwork ? [PathOf($"data/{DatabaseClaims.LockFileName}")] : [],
            Directory.GetFiles(PathOf("data"))
        );
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Nodes_can_have_different_databases_in_one_directory(bool isNetwork)
    {
        using DatabaseClaims first = Claim(isNetwork, "one.db", "n1/app.db");

        // A refused node keeps none of its paths.
        AssertRefused(isNetwork, "two.db", "one.db");

        using DatabaseClaims second = Claim(isNetwork, "two.db", "n2/app.db");
    }

    [Fact]
    public void A_claim_covers_symbolic_links_and_outlasts_the_directory()
    {
        Directory.CreateDirectory(PathOf("data"));
        using DatabaseClaims first = Claim(isNetwork: false, "data/app.db");
        File.CreateSymbolicLink(PathOf("link.db"), "data/app.db");

        Directory.Delete(PathOf("data"));
        Directory.CreateDirectory(PathOf("data"));

        AssertRefused(isNetwork: false, "link.db");
    }

    private string PathOf(string name) => Path.Join(_folder.FullName, name);

    private DatabaseClaims Claim(bool isNetwork, params string[] paths)
    {
        Prerequisite.RequireLinuxX64();
        return new DatabaseClaims(paths.Select(path => new ProgramDatabase(path, PathOf(path))), _ => isNetwork);
    }

    private void AssertRefused(bool isNetwork, params string[] paths) =>
        Assert.StartsWith(
            "Another Graft node is using the database",
            Assert.Throws<IOException>(() => Claim(isNetwork, paths)).Message,
            StringComparison.Ordinal
        );
}
