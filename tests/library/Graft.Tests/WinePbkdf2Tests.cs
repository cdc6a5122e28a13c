using System.Text;
using Graft.Network;
using Graft.Testing;

namespace Graft.Tests;

public sealed class WinePbkdf2Tests
{
    [Theory]
    [InlineData("token", "", 1)]
    [InlineData("correct horse", "salt", 100)]
    public void The_replacement_derives_the_same_key_as_the_product(string secret, string salt, int iterations)
    {
        byte[] password = Encoding.UTF8.GetBytes(secret);
        byte[] saltBytes = Encoding.UTF8.GetBytes(salt);

        byte[] key = WinePbkdf2.Derive(password, saltBytes, iterations);

        Assert.Equal(LoginKeys.Pbkdf2(password, saltBytes, iterations), key);
    }
}
