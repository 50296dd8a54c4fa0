apiVersion: v2
name: kcp
description: A kcp for tests, with the authorities, names and values that krop's chart expects of kcp's chart 0.16.6
version: 0.0.0
