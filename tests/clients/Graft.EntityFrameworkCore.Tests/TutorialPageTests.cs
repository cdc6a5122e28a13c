using Graft.Testing;
using Graft.TestServer;
using Microsoft.EntityFrameworkCore;

namespace Graft.EntityFrameworkCore.Tests;

/// <summary>What docs/server/from-ef-core-sqlite.md shows is here to the letter, and runs.</summary>
public sealed class TutorialPageTests
{
    private const string Fence = "```";

#pragma warning disable xUnit1051, MA0040 // A page shows the calls without a cancellation token.
    [Fact]
    public async Task The_programs_of_the_page_run()
    {
        var options = new DbContextOptionsBuilder<Shop>();
        options.UseGraft("Host=127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082");

        await using GraftTestServer server = await GraftTestServer.StartAsync();
        options.UseGraft(server.ConnectionString);

        string connectionString = server.ConnectionString;
        options.UseGraft(connectionString, graft => graft.EnableRetryOnFailure());

        await using var context = new Shop(options.Options);
        await context.Database.EnsureCreatedAsync();
        context.Add(new Customer { Name = "ann" });
        await context.SaveChangesAsync();

        await context.Database.InTransactionAsync(async cancellation =>
        {
            Customer ann = await context.Customers.SingleAsync(customer => customer.Name == "ann", cancellation);
            ann.Version++;
            await context.SaveChangesAsync(cancellation);
        });

        Assert.Equal(1, (await context.Customers.AsNoTracking().SingleAsync()).Version);
    }
#pragma warning restore xUnit1051, MA0040

    [Fact]
    public void The_page_shows_these_programs()
    {
        string page = Read("docs/server/from-ef-core-sqlite.md");
        string source = Unindent(Read("tests/clients/Graft.EntityFrameworkCore.Tests/TutorialPageTests.cs"));

        string[] shown = [.. page.Split($"{Fence}csharp\n")[1..].Select(static block => block.Split(Fence)[0])];

        Assert.Equal(4, shown.Length);
        Assert.All(shown, program => Assert.Contains(Unindent(program), source, StringComparison.Ordinal));
    }

    private static string Read(string file) => File.ReadAllText(Path.Join(SourceTree.Root, file));

    private static string Unindent(string text) =>
        string.Join('\n', text.Split('\n').Select(static line => line.TrimStart()));
}
