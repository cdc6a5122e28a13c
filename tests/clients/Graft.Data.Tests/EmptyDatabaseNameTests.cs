using Graft.Client;
using Graft.Network;

namespace Graft.Data.Tests;

/// <summary>Tests that a missing database name doesn't select the default database.</summary>
public sealed class EmptyDatabaseNameTests
{
    [Theory]
    [InlineData("Host=a;Database=")]
    [InlineData("database= ;Host=a")]
    [InlineData("Host=a;Database=''")]
    [InlineData("Host=a;Database=\" \"")]
    [InlineData("Host=a;Database=shop;Initial Catalog=")]
    public void A_connection_string_with_an_empty_name_is_refused(string text)
    {
        var builder = new GraftConnectionStringBuilder("Database=blog");

        Exception refusal = Assert.Throws<ArgumentException>(() => builder.ConnectionString = text);

        Assert.Contains("database name in the connection string is empty", refusal.Message, StringComparison.Ordinal);
        Assert.Equal("blog", builder.Database);
        Assert.Throws<ArgumentException>(() => new GraftConnection(text));
        Assert.Throws<ArgumentException>(() => new GraftDataSource(text));
    }

    [Theory]
    [InlineData("")]
    [InlineData(" ")]
    public void An_empty_name_is_refused_as_a_setting(string name)
    {
        var builder = new GraftConnectionStringBuilder();
        var options = new ClientOptions { Seeds = [new NodeAddress("a", 1)], Database = name };

        Assert.Throws<ArgumentException>(() => builder.Database = name);
        Assert.Throws<ArgumentException>(() => builder["Initial Catalog"] = name);
        Assert.ThrowsAny<ArgumentException>(() => new GraftClient(options));
    }

    [Fact]
    public void A_builder_can_copy_its_defaults_and_remove_the_name()
    {
        var original = new GraftConnectionStringBuilder("Host=a;Username=");
        var copy = new GraftConnectionStringBuilder { Database = original.Database };

        foreach (string key in original.Keys)
        {
            copy[key] = original[key];
        }

        Assert.False(new GraftConnectionStringBuilder(copy.ConnectionString).IsNamed);
        Assert.True(copy.Remove("Database"));
        (copy.Database, copy["Database"]) = (null, null);
        Assert.Equal("Host=a", copy.ConnectionString);
    }
}
