using System.Security.Cryptography;
using System.Xml.Linq;
using Graft.DataProtection;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Graft.Coordination.Tests;

/// <summary>Tests data protection keys shared by several applications.</summary>
public sealed class KeysTests
{
    [Fact]
    public async Task A_program_reads_what_another_one_has_protected_until_the_key_is_deleted()
    {
        await using GraftCoordination group = new LonelyGroup(TimeProvider.System).Coordination();
        await using ServiceProvider one = Program(group);
        await using ServiceProvider other = Program(group);
        await using ServiceProvider late = Program(group);

        string cookie = Protector(one).Protect("ada");
        string read = Protector(other).Unprotect(cookie);
        var repository = (IDeletableXmlRepository)Repository(one);
        bool isDeleted = repository.DeleteElements(static all => all.Single().DeletionOrder = 1);

        Assert.Equal("ada", read);
        Assert.True(isDeleted);
        Assert.Empty(repository.GetAllElements());
        Assert.Throws<CryptographicException>(() => Protector(late).Unprotect(cookie));
    }

    [Fact]
    public async Task A_node_without_a_quorum_uses_its_local_keys()
    {
        var nodes = new LonelyGroup(TimeProvider.System);
        await using GraftCoordination group = nodes.Coordination();
        await using ServiceProvider before = Program(group);
        await using ServiceProvider after = Program(group);
        string cookie = Protector(before).Protect("ada");

        nodes.HasNoQuorum = true;

        Assert.Equal("ada", Protector(after).Unprotect(cookie));
    }

    [Fact]
    public async Task Elements_with_the_same_name_are_kept_and_duplicates_are_stored_once()
    {
        await using GraftCoordination group = new LonelyGroup(TimeProvider.System).Coordination();
        await using ServiceProvider program = Program(group);
        IXmlRepository repository = Repository(program);

        repository.StoreElement(new XElement("a"), "name");
        repository.StoreElement(new XElement("a"), "name");
        repository.StoreElement(new XElement("b"), "name");

        Assert.Equal(["a", "b"], repository.GetAllElements().Select(static element => element.Name.LocalName));
    }

    private static ServiceProvider Program(GraftCoordination group)
    {
        var services = new ServiceCollection();
        services.AddSingleton(group).AddLogging().AddDataProtection().SetApplicationName("shop").PersistKeysToGraft();
        return services.BuildServiceProvider();
    }

    private static IXmlRepository Repository(ServiceProvider program) =>
        program.GetRequiredService<IOptions<KeyManagementOptions>>().Value.XmlRepository!;

    private static IDataProtector Protector(ServiceProvider program) => program.GetDataProtector("cookies");
}
