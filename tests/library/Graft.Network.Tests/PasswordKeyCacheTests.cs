namespace Graft.Network.Tests;

// A cached result is the same array as before, and a new derivation returns another array.
public sealed class PasswordKeyCacheTests
{
    [Fact]
    public void A_new_credential_reuses_the_keys_of_an_earlier_one_with_the_same_password()
    {
        byte[] salt = Entropy.Bytes(16);

        LoginKeys first = Credential.OfUser("ada", "correct horse").KeysFor(salt, 100_000);
        LoginKeys second = Credential.OfUser("ada", "correct horse").KeysFor([.. salt], 100_000);

        Assert.Same(first.Client, second.Client);
    }

    [Theory]
    [InlineData("Horse", "salt", 2)]
    [InlineData("horse", "Salt", 2)]
    [InlineData("horse", "salt", 3)]
    [InlineData("thorse", "sal", 2)]
    public void A_changed_password_salt_or_iteration_count_gets_its_own_keys(string password, string salt, int count)
    {
        var cache = new PasswordKeyCache(8);
        byte[] saltBytes = System.Text.Encoding.UTF8.GetBytes(salt);
        LoginKeys old = cache.KeysFor("horse", "salt"u8, 2);

        LoginKeys keys = cache.KeysFor(password, saltBytes, count);

        Assert.NotEqual(old.Client, keys.Client);
        Assert.Equal(LoginKeys.Of(password, saltBytes, count).Client, keys.Client);
        Assert.Equal(LoginKeys.Of(password, saltBytes, count).Server, keys.Server);
    }

    [Fact]
    public void A_full_cache_evicts_its_oldest_entry()
    {
        var cache = new PasswordKeyCache(2);
        LoginKeys first = cache.KeysFor("first", [], 1);
        LoginKeys second = cache.KeysFor("second", [], 1);

        cache.KeysFor("third", [], 1);

        Assert.Same(second.Client, cache.KeysFor("second", [], 1).Client);
        Assert.NotSame(first.Client, cache.KeysFor("first", [], 1).Client);
    }
}
